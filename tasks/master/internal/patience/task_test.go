package patience

import (
	"slices"
	"testing"
	"time"
)

const lease = 3 * time.Second

// silent returns a running attempt of an age, whose worker has been silent for a time.
func silent(age, silence time.Duration) Attempt {
	return Attempt{Phase: Running, Silent: true, Age: age, Silence: silence}
}

func TestJudgeEndsOnlyAttemptsWithoutHope(t *testing.T) {
	for _, c := range []struct {
		name    string
		task    Task
		attempt Attempt // on a silent worker
		want    Verdict
	}{
		{"silence alone", Task{Movable: true}, Attempt{Phase: Running, Silence: time.Hour}, Keep},
		{"given up", Task{}, Attempt{Phase: Running, GivenUp: true}, Lose},
		{"a kept failure", Task{}, Attempt{Phase: Failed, GivenUp: true}, Keep},
		{"files that travel", Task{Once: true}, Attempt{Phase: Fetching, GivenUp: true}, Keep},
		{"at most once", Task{Once: true}, Attempt{Phase: Running}, Lose},

		{"a restart of its agent", Task{Once: true}, Attempt{Phase: Running, Restarting: true, AgentEnded: true}, Keep},
		{"a restart without an end", Task{}, Attempt{Phase: Running, Restarting: true, GivenUp: true}, Lose},

		{"cancelled", Task{Stopping: true}, Attempt{Phase: Running}, Lose},
		{"cancelled, may save", Task{Stopping: true}, Attempt{Phase: Running, MaySave: true}, Keep},
		{"cancelled, its agent has ended", Task{Stopping: true}, Attempt{Phase: Running, MaySave: true, AgentEnded: true}, Lose},

		{"a call that can move", Task{Call: true, Movable: true}, Attempt{Phase: Running}, Lose},
		{"a call for one worker", Task{Call: true}, Attempt{Phase: Running}, Keep},
		{"a call whose value is stuck", Task{Call: true}, Attempt{Phase: Stalled}, Lose},

		{"its agent has ended", Task{}, Attempt{Phase: Running, AgentEnded: true}, Lose},
		{"its ended agent may have the result", Task{}, Attempt{Phase: Running, AgentEnded: true, Unheard: true}, Keep},
		{"its ended agent has the files", Task{}, Attempt{Phase: Stalled, AgentEnded: true}, Keep},

		{"overrun", Task{}, Attempt{Phase: Running, Overrun: true, Silence: lease}, TimeOut},
		{"overrun within the lease", Task{}, Attempt{Phase: Running, Overrun: true, Silence: lease - 1}, Keep},
		{"overrun, and can move", Task{Movable: true}, Attempt{Phase: Running, Overrun: true, Silence: lease}, Keep},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.task.Lease = lease
			if got := c.task.Judge(&c.attempt); got != Keep {
				t.Errorf("on a worker that answers, Judge = %d, want Keep", got)
			}

			c.attempt.Silent = true
			if got := c.task.Judge(&c.attempt); got != c.want {
				t.Errorf("Judge = %d, want %d", got, c.want)
			}
		})
	}
}

func TestFurtherAttemptWaitsForWorkAtStake(t *testing.T) {
	const never = -1
	long := silent(time.Hour, time.Hour)

	for _, c := range []struct {
		name string
		task Task
		open []Attempt
		want time.Duration
	}{
		{"young: the lease", Task{}, []Attempt{silent(time.Second, time.Second)}, lease - time.Second},
		{"a quarter of the age", Task{}, []Attempt{silent(4*time.Minute, 40*time.Second)}, 20 * time.Second},
		{"old: the limit", Task{}, []Attempt{silent(10*time.Hour, 0)}, MaxWait},
		{"overdue", Task{}, []Attempt{long}, 0},
		{"a fixed lease", Task{FixedLease: true}, []Attempt{silent(10*time.Hour, 0)}, lease},
		{"a lease above the limit", Task{Lease: time.Hour}, []Attempt{silent(10*time.Hour, 0)}, time.Hour},
		{"its agent has ended", Task{}, []Attempt{{Phase: Running, Silent: true, Age: time.Hour, AgentEnded: true}}, 0},

		{"files: the age", Task{}, []Attempt{{Phase: Stalled, Silent: true, Age: 20 * time.Second}}, 20 * time.Second},
		{"files: their limit", Task{}, []Attempt{{Phase: Stalled, Silent: true, Age: time.Minute, AgentEnded: true}}, transferWait},

		{"the most patient counts", Task{}, []Attempt{silent(4*time.Minute, 0), long}, time.Minute},
		{"beside a failure", Task{}, []Attempt{{Phase: Failed}, long}, 0},
		{"only a failure", Task{}, []Attempt{{Phase: Failed}}, never},
		{"one worker answers", Task{}, []Attempt{long, {Phase: Sent}}, never},
		{"a restart", Task{}, []Attempt{{Phase: Running, Silent: true, Restarting: true}}, never},
		{"at most once", Task{Once: true}, []Attempt{long}, never},
		{"cancelled", Task{Stopping: true}, []Attempt{long}, never},
		{"room for one more", Task{}, slices.Repeat([]Attempt{long}, MaxOpen-1), 0},
		{"too many", Task{}, slices.Repeat([]Attempt{long}, MaxOpen), never},
	} {
		t.Run(c.name, func(t *testing.T) {
			c.task.Lease = max(c.task.Lease, lease)
			c.task.Open = c.open

			left, needed := c.task.FurtherIn()
			if needed != (c.want != never) || needed && left != c.want {
				t.Errorf("FurtherIn = %v, %t; want %v, where -1ns means not needed", left, needed, c.want)
			}
		})
	}
}

// inPhases returns attempts with the numbers from 1.
func inPhases(phases ...Phase) (open []Attempt) {
	for i, phase := range phases {
		open = append(open, Attempt{Number: uint32(i + 1), Phase: phase})
	}
	return open
}

func TestFailureCountsUnlessNewerAttemptHasStarted(t *testing.T) {
	for _, c := range []struct {
		name   string
		task   Task
		failed uint32
		want   bool
	}{
		{"the newest", Task{Open: inPhases(Running, Running)}, 2, true},
		{"the older", Task{Open: inPhases(Running, Running)}, 1, false},
		{"the newer has not started", Task{Open: inPhases(Running, Sent)}, 1, true},
		{"the newer has failed", Task{Open: inPhases(Running, Failed)}, 1, false},
		{"cancelled: the first to end", Task{Open: inPhases(Running, Running), Stopping: true}, 1, true},
		{"cancelled: the second to end", Task{Open: inPhases(Failed, Running), Stopping: true}, 2, false},
	} {
		if got := c.task.KeepsFailure(c.failed); got != c.want {
			t.Errorf("%s: KeepsFailure(%d) = %t, want %t", c.name, c.failed, got, c.want)
		}
	}
}

func TestShownAttemptChangesOnlyForBetterProspects(t *testing.T) {
	silentFirst := func(open []Attempt) []Attempt {
		open[0].Silent = true
		return open
	}

	for _, c := range []struct {
		name          string
		open          []Attempt
		present, want uint32
	}{
		{"the older stays", inPhases(Running, Running), 1, 1},
		{"the newer stays", inPhases(Running, Running), 2, 2},
		{"the present one has ended", inPhases(Running, Running), 3, 1},
		{"silent before unstarted", silentFirst(inPhases(Running, Sent)), 1, 1},
		{"running before silent", silentFirst(inPhases(Running, Running)), 1, 2},
		{"failed before silent", silentFirst(inPhases(Running, Failed)), 1, 2},
		{"running before failed", inPhases(Running, Failed), 2, 1},
	} {
		task := Task{Open: c.open}
		if got := task.Shown(c.present); got != c.want {
			t.Errorf("%s: Shown(%d) = %d, want %d", c.name, c.present, got, c.want)
		}
	}
}
