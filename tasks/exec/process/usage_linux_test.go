package process_test

import (
	"context"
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
