package process_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

func TestMeasureCountsProcessThatLeftItsParentAndGroup(t *testing.T) {
	eachWay(t, func(t *testing.T, nets *process.Nets) {
		s := shell(t, `(setsid sh -c 'while :; do :; done' &); exec sleep 1000`)
		s.Nets = nets

		ctx, cancel := context.WithCancelCause(t.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			process.Run(ctx, s)
		}()

		var u process.Usage
		for end := time.Now().Add(long); u.CPUs == 0 || u.CPUTime < 100*time.Millisecond || u.MemoryBytes == 0; time.Sleep(time.Millisecond) {
			if time.Now().After(end) {
				t.Errorf("the usage is %+v; want that of a busy process", u)
				break
			}
			u, _ = process.Measure(t.Context()).Of(s.Marks)
		}

		cancel(&tasks.StopError{Reason: tasks.StopKill})
		<-ended
		if u, ok := process.Measure(t.Context()).Of(s.Marks); ok {
			t.Errorf("after its end the program has the usage %+v", u)
		}
	})
}

func TestExitOfStoppedProgramCountsKilledChild(t *testing.T) {
	const (
		wantTime  = 200 * time.Millisecond
		wantBytes = 8 << 20
	)

	eachWay(t, func(t *testing.T, nets *process.Nets) {
		for _, reason := range []tasks.StopReason{tasks.StopTimeout, tasks.StopKill} {
			// Field 15 is the system time of the child, in ticks.
			s := shell(t, `dd if=/dev/zero of=/dev/null bs=32M &
				until [ $(cut -d' ' -f15 /proc/$!/stat) -ge 20 ]; do sleep 0.1; done
				touch ready; exec sleep 1000`)
			s.Nets = nets

			ctx, cancel := context.WithCancelCause(t.Context())
			go func() {
				defer cancel(&tasks.StopError{Reason: reason})
				for end := time.Now().Add(long); time.Now().Before(end) && ctx.Err() == nil; time.Sleep(time.Millisecond) {
					if _, err := os.Stat(s.Dir + "/ready"); err == nil {
						return
					}
				}
			}()

			ex := mustRun(t, ctx, s)
			if used := ex.User + ex.System; used < wantTime || ex.MaxRSS < wantBytes {
				t.Errorf("%v: the exit has %v and %d bytes; want at least %v and %d", reason, used, ex.MaxRSS, wantTime, wantBytes)
			}
		}
	})
}
