package jobs

import (
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Reusable reports which tasks would get an earlier result. It needs none of their files.
func (svc *Service) Reusable(ctx context.Context, req api.ReusableRequest) (none Answer[api.Reusable], _ error) {
	options, err := parseOptions(ctx, &req.Options)
	if err != nil {
		return none, err
	}

	owners := svc.cfg.Owners()
	if req.Detached {
		pool, err := owners.poolFor(ctx, &req.Options)
		if err != nil {
			return none, err
		}
		if pool != "" {
			c := call{route: "POST /v1/reusable"}
			return decodeAnswer[api.Reusable](successOf(owners.ask(ctx, owners.Pool.Transport, pool, c.request(), jsonBody(req))))
		}
	}

	s := tasks.Submission{Target: req.Target, Options: options}
	s.Target.N = 1 // as in a batch

	answer := api.Reusable{Found: make([]bool, len(req.Tasks))}
	for i, text := range req.Tasks {
		parsed, err := api.ParseBatchTask(text)
		if err != nil {
			return none, err
		}

		s.Task = *parsed.Task()
		miss, err := svc.backend.FindReusable(ctx, s, req.Promise)
		if err != nil {
			return none, err
		}

		if answer.Found[i] = miss == nil; miss != nil {
			answer.Misses = append(answer.Misses, api.ReuseMissOf(miss))
		}
	}
	return ownAnswer(answer, nil)
}
