package process_test

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/process"
)

// guestNets returns the nets of a guest, or skips the test if this way is not possible here.
func guestNets(t *testing.T, way string) *process.Nets {
	n, err := process.OpenWay(way, t.TempDir(), nil)
	t.Cleanup(func() { n.Close() })
	if err != nil {
		t.Skip(err)
	}

	n.Yield(slog.New(slog.DiscardHandler))
	return n
}

// runInBackground runs a shell line until the test ends, and returns its output when that has a line.
func runInBackground(t *testing.T, n *process.Nets, line string) string {
	out := awaiting("\n")
	s := shell(t, line)
	s.Nets = n
	s.Stdout = out

	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		process.Run(ctx, s)
	}()
	t.Cleanup(func() {
		cancel()
		<-ended
	})

	select {
	case <-out.seen:
	case <-ended:
		t.Fatalf("%q has ended without output", line)
	}
	return strings.TrimSpace(out.String())
}

func TestGuestStartsProgramsWithLowestPriority(t *testing.T) {
	check := func(t *testing.T, n *process.Nets, user *process.User) {
		var out bytes.Buffer
		s := shell(t, "nice; cat /proc/self/oom_score_adj; ionice || echo idle")
		s.Dir = "/"
		s.Nets = n
		s.User = user
		s.Stdout = &out

		if _, err := process.Run(t.Context(), s); err != nil || out.String() != "19\n1000\nidle\n" {
			t.Errorf("Run = %v, and the program printed %q; want 19, 1000 and idle", err, out.String())
		}
	}

	for _, way := range []string{"brands", "cgroups"} {
		t.Run(way, func(t *testing.T) { check(t, guestNets(t, way), nil) })
	}

	t.Run("another user without CAP_SYS_NICE", func(t *testing.T) {
		n := guestNets(t, "cgroups")
		withoutCapability(t, unix.CAP_SYS_NICE, func() { check(t, n, nobody) })
	})
}

func TestGuestLowersSessionsOfTasksAndKeepsItsOwn(t *testing.T) {
	autogroup := func(pid string) string {
		b, _ := os.ReadFile("/proc/" + pid + "/autogroup")
		return string(b)
	}
	own := autogroup("self")

	for _, way := range []string{"brands", "cgroups"} {
		t.Run(way, func(t *testing.T) {
			n := guestNets(t, way)
			if !n.HasSessions() {
				t.Skip("autogroups have no effect here")
			}

			awaitLowered := func(pid string, step func()) {
				within(t, func() {
					for !strings.HasSuffix(autogroup(pid), " nice 19\n") {
						step()
						time.Sleep(20 * time.Millisecond)
					}
				})
			}

			awaitLowered(runInBackground(t, n, "echo $$; exec sleep 1000"), func() {})
			awaitLowered(runInBackground(t, n, `setsid sh -c 'echo $$; exec sleep 1000' & wait`), n.LowerNewSessions)

			if now := autogroup("self"); now != own {
				t.Errorf("the agent's autogroup is %q, want %q as before", now, own)
			}
		})
	}
}

func TestCPUTimeIncludesRunningTasks(t *testing.T) {
	for _, way := range []string{"brands", "cgroups"} {
		t.Run(way, func(t *testing.T) {
			n, err := process.OpenWay(way, t.TempDir(), nil)
			t.Cleanup(func() { n.Close() })
			if err != nil {
				t.Skip(err)
			}

			// ofTasks leaves out the time of the test itself.
			ofTasks := func() time.Duration {
				used, _ := n.CPUTime()
				var self unix.Rusage
				unix.Getrusage(unix.RUSAGE_SELF, &self)
				return used - time.Duration(self.Utime.Nano()+self.Stime.Nano())
			}

			before := ofTasks()
			runInBackground(t, n, "echo started; while :; do :; done")
			within(t, func() {
				for ofTasks()-before < 50*time.Millisecond {
					time.Sleep(20 * time.Millisecond)
				}
			})
		})
	}
}
