package master

import (
	"context"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestDetachedRunNamesWorkersThatCannotFinishItAlone(t *testing.T) {
	untilStopped := func(ctx context.Context, _ *tasks.Attempt) tasks.Outcome { return stopped(ctx) }
	detach := func(o *tasks.Options) { o.Detached = true }

	inBubble(t, 3, untilStopped, func(t *testing.T, b *cluster) {
		current := b.workers["w1"].info()
		current.Checkpoints = true
		b.m.Update(current)

		for name, c := range map[string]struct {
			s    tasks.Submission
			want string
		}{
			"any worker":   {cmd("x", tasks.Any(), detach), "w2, w3"},
			"excepted":     {cmd("x", tasks.Target{Except: []string{"w2"}}, detach), "w3"},
			"older one":    {cmd("x", tasks.On("w2"), detach), "w2"},
			"current one":  {cmd("x", tasks.On("w1"), detach), ""},
			"not detached": {cmd("x", tasks.Any()), ""},
		} {
			if got := b.submit(c.s).OlderWorkers(); got != c.want {
				t.Errorf("%s: OlderWorkers = %q, want %q", name, got, c.want)
			}
		}
	})
}
