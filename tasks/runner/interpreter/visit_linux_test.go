package interpreter_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

func TestVisitBelongsToOneCallOfAWarmProcess(t *testing.T) {
	inBothLanguages(t, func(t *testing.T, r *rig) {
		r.want("1", "count")

		var door process.Door
		a := r.attempt("shell", argument("until [ -e visited ]; do sleep 0.01; done"), r.own("input", "of-call-"))
		ended := make(chan tasks.Outcome)
		go func() { ended <- r.Run(process.WithDoor(t.Context(), &door), a) }()

		var out strings.Builder
		v := &process.Visit{Argv: process.Shell("cat input; echo $SCAGENT_ATTEMPT; touch visited; sleep 600"), Stdout: &out}
		err := process.ErrShut
		for errors.Is(err, process.ErrShut) {
			time.Sleep(time.Millisecond)
			_, err = door.Enter(t.Context(), v)
		}

		if !errors.Is(err, process.ErrHostEnded) || out.String() != "of-call-2\n" {
			t.Errorf("the visit = %q, %v", out.String(), err)
		}
		if got := <-ended; got.Code != tasks.OK {
			t.Errorf("the call = %+v", got)
		}
		r.want("2", "count")
	})
}
