package agentlab

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/function"
)

type Pair struct{ A, B int }

var Add = tasks.NewFunc("add", func(_ context.Context, in Pair) (int, error) {
	if in.A < 0 {
		return 0, errors.New("a is negative")
	}
	return in.A + in.B, nil
})

func WithAdd(_ int, a *agent.Agent) { a.Handle(Add) }

func Submission(t tasks.Task, target tasks.Target) tasks.Submission {
	return tasks.Submission{Task: t, Target: target, Options: tasks.DefaultOptions()}
}

type Zeros struct{}

func (Zeros) Read(b []byte) (int, error) { clear(b); return len(b), nil }

func Enqueue[In, Out any](t testing.TB, a *agent.Agent, f tasks.Func[In, Out], in In, o tasks.JobOptions) tasks.Job[Out] {
	t.Helper()
	job, err := f.Enqueue(t.Context(), a, in, o)
	if err != nil {
		t.Fatal(err)
	}
	return job
}

// WantQuota checks that err is the error of a function that has returned Coded("quota", "too much", 7).
func WantQuota(t *testing.T, err error) {
	t.Helper()
	if coded, ok := errors.AsType[*tasks.CodedError](err); !errors.Is(err, tasks.ErrFailed) || !ok || coded.Code != "quota" || string(coded.Details) != "7" || coded.Error() != "too much" {
		t.Errorf("the error is %v with %+v; want ErrFailed with the code quota and the details 7", err, coded)
	}
}

// Gate is a function that counts its calls and blocks them until it is opened.
type Gate struct {
	Let chan struct{}

	Mu    sync.Mutex
	Begun int
}

func (*Gate) FuncName() string { return "gate" }

func (g *Gate) Handler() function.Handler {
	return func(ctx context.Context, _ []byte, _ tasks.Encoding) ([]byte, error) {
		g.Mu.Lock()
		g.Begun++
		g.Mu.Unlock()
		select {
		case <-g.Let:
			return nil, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// OfferOnOthers makes all agents except the first offer a function. The first one is not a worker.
func OfferOnOthers(f tasks.Registered) []any {
	return []any{
		agenttest.Option(func(i int, cfg *agent.Config) {
			if i == 1 {
				cfg.Roles = []membership.Role{membership.RoleMaster}
			}
		}),
		agenttest.Setup(func(i int, a *agent.Agent) {
			if i > 1 {
				if err := a.Handle(f); err != nil {
					panic(err)
				}
			}
		}),
	}
}
