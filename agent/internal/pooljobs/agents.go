package pooljobs

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/membercall"
	"github.com/scagent/scagent/membership"
)

const (
	agentsAtOnce   = 64
	answerTimeout  = 3 * time.Second
	maxAnswerBytes = 16 << 20
)

var errSilent = errors.New("the agent does not answer")

// OfPool lists the open jobs of the whole pool, by asking every agent that can have jobs. An agent
// that has failed is reported as not responding, because its tasks may still occupy slots.
func (s *Service) OfPool(ctx context.Context) (api.PoolJobs, error) {
	all := api.PoolJobs{Jobs: []api.PoolJob{}}
	if !s.Submits {
		return all, api.ErrWorkerToken
	}

	var mu sync.Mutex // guards all
	var requests errgroup.Group
	requests.SetLimit(agentsAtOnce)

	for _, m := range s.Conns.Pool.Members() {
		if !m.Has(membership.RoleMaster) || m.HasEnded() {
			continue
		}

		requests.Go(func() error {
			jobs, err := s.ofAgent(ctx, m)

			mu.Lock()
			defer mu.Unlock()
			addAnswer(&all, m.Name, jobs, err)
			return ctx.Err()
		})
	}
	err := requests.Wait()

	slices.Sort(all.Silent)
	all.Jobs = largest(all.Jobs)
	return all, err
}

func addAnswer(all *api.PoolJobs, agent string, jobs []api.PoolJob, err error) {
	if err != nil {
		all.Silent = append(all.Silent, agent)
	}

	for _, j := range jobs {
		j.Agent = agent
		all.Jobs = append(all.Jobs, j)
	}
	if len(all.Jobs) > 2*maxJobs {
		all.Jobs = largest(all.Jobs)
	}
}

func (s *Service) ofAgent(ctx context.Context, m membership.Member) ([]api.PoolJob, error) {
	switch {
	case m.Self:
		return s.local(true), nil
	case m.Status == membership.Failed:
		return nil, errSilent
	}

	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	var jobs []api.PoolJob
	call := membercall.Call{Method: http.MethodGet, Node: m.ID, Path: Path, MaxAnswerBytes: maxAnswerBytes}
	err := call.Do(ctx, s.Conns.Client, &jobs)
	return jobs, err
}
