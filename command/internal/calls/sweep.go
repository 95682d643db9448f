package calls

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// sweep is a list of calls that becomes a detached job.
type sweep struct {
	Inputs []string  `json:"inputs"` // like request.Inputs, but only for these calls
	Calls  []request `json:"calls"`
}

// detach submits the calls in r.Sweep as a detached job, and answers r with the job's ID.
func (s *session) detach(ctx context.Context, r *request) {
	job, err := s.handOver(ctx, r)
	if err != nil {
		s.ledger.reject(r, newFailure(reasonUsage, "%v", err))
		return
	}

	if job.From == "" {
		s.out.noticeOnce("keeper", "this host stores the job, and must stay on until all calls have started")
	}
	if job.Duplicate {
		s.out.notice(fmt.Sprintf("nothing was submitted, because job %s has the same -key", job.Run.Short()))
	}
	s.ledger.answer(r, &reply{Job: job.Run})
}

func (s *session) handOver(ctx context.Context, r *request) (none api.Submitted, _ error) {
	if s.client.Addr() == client.ThisProcess {
		return none, errors.New("detach() needs an agent running on this host; hint: start one with: scagent agent -role master")
	}

	defer s.files.branch()()
	if err := s.files.share(ctx, r.Sweep.Inputs); err != nil {
		return none, err
	}

	detached := s.options.Job
	detached.Detach = true

	batch := api.BatchRequest{Target: detached.Target, Limit: detached.AtOnce, Command: r.Function}
	detached.SetOptions(&batch.Options)
	if detached.Pause == 0 { // the limit of the batch is enough
		batch.Options.AtOnce = 0
	}

	return s.client.HandOver(ctx, batch, func(send func(any) error) error {
		for i, call := range r.Sweep.Calls {
			call.Function = r.Function
			call.Env = r.Env
			call.Secrets = r.Secrets

			t, err := s.taskOf(ctx, &call)
			if err == nil {
				t.InputText = cmp.Or(phrase.Line(call.Label), t.InputText)
				s.sender.Builder.RecordSources(t)
				err = send(&api.BatchTask{TaskSpec: api.TaskSpec(*t)})
			}
			if err != nil {
				return fmt.Errorf("call %d: %w", i+1, err)
			}
		}
		return nil
	})
}
