package master

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	running "github.com/scagent/scagent/tasks/worker"
)

// shutDown stops a worker's agent as a signal does.
func (b *cluster) shutDown(name string) {
	b.t.Helper()
	w := b.workers[name].w
	w.BeginStop()
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Second)
	defer cancel()
	if w.Drain(ctx) != nil {
		if err := w.Stop(b.t.Context()); err != nil {
			b.t.Errorf("Stop = %v", err)
		}
	}
	b.end(name)
}

// A task that stops its own agent would do so again after each restart.
func TestTaskThatStopsItsAgentIsNotRepeated(t *testing.T) {
	once := func(o *tasks.Options) { o.Attempts = 1 }
	for _, c := range []struct {
		name    string
		program string // the main program
		runs    string // a program that the task runs
		target  tasks.Target
		age     time.Duration
		change  func(*tasks.Options)
		want    tasks.State
		starts  int
	}{
		{"main program", "/usr/bin/systemctl", "", tasks.On("w1"), time.Minute, nil, tasks.StateDone, 1},
		{"child process", "sh", "reboot", tasks.On("w1"), time.Minute, nil, tasks.StateDone, 1},
		{"for any worker", "sh", "dpkg", tasks.Any(), time.Second, nil, tasks.StateDone, 1},
		{"at most once", "sh", "shutdown", tasks.On("w1"), time.Second, once, tasks.StateDone, 1},
		{"young, for one worker", "sh", "", tasks.On("w1"), 9 * time.Second, nil, tasks.StateLost, 1},
		{"young, for each worker", "sh", "", tasks.All(), time.Second, nil, tasks.StateLost, 1},
		{"young, with retries", "sh", "", tasks.On("w1"), time.Second, func(o *tasks.Options) { o.Retry = 3 }, tasks.StateLost, 1},
		{"young, for any worker", "sh", "", tasks.Any(), time.Second, nil, tasks.StateDone, 2},
		{"old", "sh", "", tasks.On("w1"), 10 * time.Second, nil, tasks.StateDone, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			var n startCounter
			inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
				var id tasks.ID
				b.add("w1", n.run(time.Hour), func(cfg *running.Config) {
					cfg.Running = func([]string) map[string][]string {
						if c.runs == "" {
							return nil
						}
						return map[string][]string{id.String(): {c.runs}}
					}
				})
				run := b.submit(cmd(c.program, c.target, func(o *tasks.Options) {
					if c.change != nil {
						c.change(o)
					}
				}))
				id = run.Tasks()[0].ID
				time.Sleep(c.age)
				b.shutDown("w1")
				time.Sleep(time.Minute)
				if r := run.Tasks()[0]; r.State == tasks.StateDone {
					t.Errorf("done before its worker is back")
				}
				b.add("w1", n.run(time.Second))
				if r := b.wait(run)[0]; r.State != c.want || n.of(r.ID) != c.starts {
					t.Errorf("%s (%s) after %d starts, want %s after %d", r.State, r.Text, n.of(r.ID), c.want, c.starts)
				}
				b.m.mu.Lock()
				defer b.m.mu.Unlock()
				if b.m.sched.Failing() > 0 {
					t.Errorf("the stop counts as a failure of the program on this worker")
				}
			})
		})
	}
}

func TestTaskWhoseAgentStaysAwayIsLost(t *testing.T) {
	var n startCounter
	inBubble(t, 1, n.run(time.Hour), func(t *testing.T, b *cluster) {
		run := b.submit(cmd("poweroff", tasks.On("w1"), func(o *tasks.Options) { o.GiveUp, o.Timeout = 5*time.Minute, time.Minute }))
		time.Sleep(time.Second)
		b.shutDown("w1")
		start := time.Now()
		if r := b.wait(run)[0]; r.State != tasks.StateLost || time.Since(start).Round(time.Minute) != 5*time.Minute {
			t.Errorf("%s (%s) after %v, want lost after 5m", r.State, r.Text, time.Since(start))
		}
		b.add("w1", n.run(time.Second))
		time.Sleep(time.Minute)
		if got := n.of(run.Tasks()[0].ID); got != 1 {
			t.Errorf("%d starts, want 1", got)
		}
	})
}

// A task reboots all hosts, also that of its master.
func TestTaskIsDoneAfterRestartOfMasterAndWorker(t *testing.T) {
	for _, first := range []string{"master", "worker"} {
		t.Run(first+" is back first", func(t *testing.T) {
			var n startCounter
			withJournals(t, 1, n.run(time.Hour), func(t *testing.T, b *cluster) {
				run := b.submit(cmd("reboot", tasks.On("w1"), func(o *tasks.Options) { o.Attempts = 1 }))
				time.Sleep(time.Second)
				b.shutDown("w1")
				b.killMaster()
				if first == "master" {
					b.restartMaster()
					time.Sleep(2 * time.Minute)
					b.add("w1", n.run(time.Second))
				} else {
					b.add("w1", n.run(time.Second))
					time.Sleep(2 * time.Minute)
					b.restartMaster()
				}
				if r := b.awaitFinal([]tasks.ID{run.Tasks()[0].ID})[0]; r.State != tasks.StateDone || n.of(r.ID) != 1 {
					t.Errorf("%s (%s) after %d starts, want done after one", r.State, r.Text, n.of(r.ID))
				}
			})
		})
	}
}
