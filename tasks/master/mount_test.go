package master

import (
	"context"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestWorkerWithoutMountIsLeftOutUnlessNamed(t *testing.T) {
	lacksMount := func(context.Context, *tasks.Attempt) tasks.Outcome {
		return tasks.Outcome{Code: tasks.SetupFailed, Fault: tasks.FaultStart, Text: "cannot mount /d", Cause: &tasks.Cause{Code: tasks.CauseNoMount}}
	}

	inBubble(t, 2, lacksMount, func(t *testing.T, b *cluster) {
		for _, c := range []struct {
			target tasks.Target
			want   tasks.CauseCode
		}{
			{tasks.Target{All: true}, tasks.CauseLeftOut},
			{tasks.Target{Where: `name == "w1"`}, tasks.CauseLeftOut},
			{tasks.Target{On: []string{"w1", "w2"}}, tasks.CauseNoMount},
			{tasks.Any(), tasks.CauseNoMount},
		} {
			if got := b.wait(b.submit(cmd("x", c.target)))[0]; !got.Cause.Is(c.want) {
				t.Errorf("the cause for %+v is %+v, want %s", c.target, got.Cause, c.want)
			}
		}
	})
}
