//go:build integration

package scenarios

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

func TestExpiredContextSendsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := tasks.NewFunc("run", func(_ context.Context, in []byte) (int, error) {
			t.Errorf("the function ran, with %d bytes", len(in))
			return 0, nil
		})
		c := agenttest.New(t, 2, agentlab.OfferOnOthers(f)...)
		c.WaitMembers(t)
		ctx, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		for _, size := range []int{1, tasks.MaxValueBytes + 1} {
			_, err := f.Call(ctx, c.Agent(1), tasks.On("n2"), make([]byte, size))
			var e *tasks.RunError
			if !errors.As(err, &e) || !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, tasks.ErrNeverStarted) {
				t.Errorf("Call with %d bytes = %v; want a RunError: never started, deadline exceeded", size, err)
			}
		}
		_, err := c.Agent(1).Request(ctx, tasks.All(), "status", nil)
		for _, err := range []error{err, c.Agent(1).Send(ctx, tasks.All(), "news", nil), c.Agent(1).Send(ctx, tasks.On("n2"), "news", nil)} {
			if !errors.Is(err, context.DeadlineExceeded) || strings.Contains(err.Error(), "faster") {
				t.Errorf("got %v; want that the deadline was exceeded, and no other reason", err)
			}
		}
		synctest.Wait()
	})
}

func TestCallWithoutWorkerNeverStarted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 2)
		c.WaitMembers(t)
		_, err := tasks.NewFunc[int, int]("unheard", nil).Call(t.Context(), c.Agent(1), tasks.Any(), 1)
		if !errors.Is(err, tasks.ErrNoMatch) || !errors.Is(err, tasks.ErrNeverStarted) {
			t.Errorf("Call = %v; want ErrNoMatch, which is an ErrNeverStarted", err)
		}
	})
}
