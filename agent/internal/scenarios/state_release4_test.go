//go:build integration && unix

package scenarios

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// The script test/compat/store.sh made these archives with release 54a17e2. They have the jobs of release 3, and
// setup, changed, cancelled and zoned.

// beforeTimedJobOfRelease4 is less than a minute before the start of the job timed, in both archives.
var beforeTimedJobOfRelease4 = time.Date(2026, time.December, 27, 15, 14, 6, 0, time.UTC)

func TestJobsThatAnAgentOfRelease4StoredContinue(t *testing.T) {
	testJobsOfRelease4(t, "testdata/agent-54a17e2.tar.gz", 1)
}

func TestJobsThatKeepersOfRelease4StoredContinue(t *testing.T) {
	testJobsOfRelease4(t, "testdata/keepers-54a17e2.tar.gz", 3)
}

func testJobsOfRelease4(t *testing.T, archive string, agents int) {
	dir := unpackStoredJobs(t, archive)

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(beforeTimedJobOfRelease4))
		s := openStoredJobs(t, dir, agents)
		s.checkJobsOfRelease4("2026-12-28 14:")
	})
}

func (s *storedJobs) checkJobsOfRelease4(nextOfSchedule string) {
	s.checkOwners()
	s.checkEnded()
	s.checkRounds()
	s.checkKey()
	s.checkRetry()
	s.checkWaiting()
	s.checkSetup()
	s.checkChange()
	s.checkSchedule(nextOfSchedule)
	s.checkZone()
}

func (s *storedJobs) overview(name string) api.RunOverview {
	s.t.Helper()
	job, err := s.client.ByJob().Run(s.t.Context(), s.ids[name])
	if err != nil {
		s.t.Fatalf("the job %s: %v", name, err)
	}
	return job
}

func (s *storedJobs) checkOwners() {
	const owner = "root@n1"
	for name := range s.ids {
		if got := s.overview(name).Owner; got != owner {
			s.t.Errorf("the job %s has the owner %q, want %q", name, got, owner)
		}
	}

	task, err := s.client.Task(s.t.Context(), s.ids["cancelled"])
	if err != nil || task.State != tasks.StateCancelled || task.CancelledBy != owner {
		s.t.Errorf("the cancelled job is %s by %q, %v; want it cancelled by %s", task.State, task.CancelledBy, err, owner)
	}
}

func (s *storedJobs) checkRounds() {
	job := s.overview("retried")
	if job.Done != 2 || job.Retries == nil || !slices.Equal(*job.Retries, []tasks.ID{s.ids["round"]}) {
		s.t.Errorf("the retried job is %+v, want 2 tasks done and the round %s", job.RunSummary, s.ids["round"])
	}
}

func (s *storedJobs) checkSetup() {
	s.want(s.ids["setup"], storedResult{output: "input\na\n"}, storedResult{output: "input\nb\n"})
}

// checkChange runs after the end of the job timed, so only the hold keeps the tasks from starting.
func (s *storedJobs) checkChange() {
	time.Sleep(10 * time.Second)
	job := s.overview("changed")
	if !job.Held || job.Priority != 5 || job.AtOnce != 1 || job.Queued != 2 {
		s.t.Errorf("the changed job is %+v, want 2 held tasks with the priority 5, one at once", job.RunSummary)
	}

	if _, err := s.client.Change(s.t.Context(), s.ids["changed"], tasks.Change{Hold: new(bool)}); err != nil {
		s.t.Fatal(err)
	}
	s.want(s.ids["changed"], storedResult{output: "a\n"}, storedResult{output: "b\n"})
}

// The schedule was submitted in the winter of Berlin, and runs in its summer.
func (s *storedJobs) checkZone() {
	const next = "2137-07-01 02:00"
	if waits := s.overview("zoned").Waits; !strings.Contains(waits, next) || !strings.Contains(waits, "CEST") {
		s.t.Errorf("the schedule waits with %q, want %s in summer time", waits, next)
	}
}
