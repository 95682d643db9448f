package fleet

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/membercall"
)

const (
	answerTimeout  = 30 * time.Second // for changes that don't wait for tasks to finish
	maxAnswerBytes = 64 << 10
)

// ErrAbsent means that a host did not answer a request.
var ErrAbsent = errors.New("its agent isn't responding; hint: try again when it is back")

// Change applies a valid change to the named hosts, and waits for all of them. They are asked at the same time,
// because a drain must not wait for the tasks of another host.
func (s *Service) Change(ctx context.Context, r api.HostsRequest) ([]api.HostOutcome, error) {
	all := Hosts(s.Conns.Pool, s.Members())
	hosts, err := Named(withoutReplaced(all, r.On), r.On)
	if err != nil {
		return nil, err
	}

	if slices.ContainsFunc(hosts, func(m api.Member) bool { return !m.Self }) {
		if !s.Conns.Secured() {
			return nil, &api.Error{Code: api.CodeBadRequest, Status: http.StatusBadRequest, Message: errOpenPool.Error()}
		}
		if !s.Submits {
			return nil, api.ErrWorkerToken
		}
	}

	outcomes := make([]api.HostOutcome, len(hosts))
	var requests sync.WaitGroup
	for i, host := range hosts {
		requests.Go(func() {
			outcome, err := s.ask(ctx, host, r.Change)
			if err != nil {
				outcome.Error = err.Error()
			}

			outcome.ID, outcome.Name = host.ID, host.Name
			outcomes[i] = outcome
		})
	}
	requests.Wait()

	s.awaitGossip(ctx, r.Change, outcomes)
	return outcomes, ctx.Err()
}

// withoutReplaced drops each failed host that has the same name as a live one, as happens after a
// reinstall. It keeps such a host if its id is in names.
func withoutReplaced(hosts []api.Member, names []string) []api.Member {
	isLive := map[string]bool{}
	for _, m := range hosts {
		isLive[m.Name] = isLive[m.Name] || m.Status != "failed"
	}
	return slices.DeleteFunc(hosts, func(m api.Member) bool {
		return m.Status == "failed" && isLive[m.Name] && !slices.Contains(names, m.ID)
	})
}

func (s *Service) ask(ctx context.Context, host api.Member, change api.HostChange) (outcome api.HostOutcome, err error) {
	if host.Self {
		return s.changeHere(ctx, host.Name, change), nil
	}

	if waitsForTasks := change.Drain || change.Available != nil && change.Available.Now; !waitsForTasks {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, answerTimeout)
		defer cancel()
	}
	ctx, stop := s.Conns.WhilePresent(ctx, host.ID)
	defer stop()

	call := membercall.Call{Method: http.MethodPost, Node: host.ID, Path: Path, Body: change, MaxAnswerBytes: maxAnswerBytes}

	switch err = call.Do(ctx, s.Conns.Client, &outcome); {
	case err == nil:
		return outcome, nil
	case !errors.As(err, new(*membercall.StatusError)):
		s.Log.Debug("agent: request to change a host failed", "id", host.ID, "err", err)
		return api.HostOutcome{}, ErrAbsent
	}
	return outcome, fmt.Errorf("%w; hint: find the cause with: scagent doctor", err)
}
