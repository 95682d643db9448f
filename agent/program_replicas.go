package agent

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/membercall"
	"github.com/scagent/scagent/agent/internal/replicas"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// Replicas are members that have the same Config.Program and register a job's function. Each stores
// its own jobs, but asks the others before it uses a key or starts a schedule's run; see package
// replicas. Copies on one host have no need to ask each other (program_siblings.go).

// programDigest returns the value for membership.Document.Program.
func (a *Agent) programDigest() string {
	if a.cfg.Program == "" || a.checkMaster() != nil {
		return ""
	}
	return fmt.Sprintf("%.6x", sha256.Sum256([]byte(a.cfg.Program)))
}

// replicaNodes returns this program's other replicas for t. It first waits until the agent knows its
// pool.
func (a *Agent) replicaNodes(ctx context.Context, t *tasks.Task) (nodes []string) {
	program := a.document.Program
	if program == "" || t.Kind != tasks.Function {
		return nil
	}

	deadline, _ := ctx.Deadline()
	if await := a.owners.AwaitSearch; await != nil {
		await(ctx, deadline)
	} else {
		(&poolSearch{a: a}).awaitSeed(ctx, deadline)
	}

	isReplica := func(d *membership.Document) bool { return d.Program == program && slices.Contains(d.Functions, t.Name) }
	for m := range a.pool.Present() {
		switch {
		case m.Self && !isReplica(&m.Document):
			return nil
		case isOtherMaster(m) && (!m.DocumentKnown || isReplica(&m.Document)):
			nodes = append(nodes, m.ID)
		}
	}

	if a.siblings != nil {
		nodes = slices.DeleteFunc(nodes, a.siblings.isSibling)
	}
	return nodes
}

// submitAmongReplicas is like submitDetached, but returns a replica's job if that has the key.
func (a *Agent) submitAmongReplicas(ctx context.Context, req api.SubmitRequest, o *tasks.JobOptions) (api.Submitted, error) {
	if o.Key == "" {
		return a.submitDetached(ctx, req)
	}

	t := req.Task.Task()
	nodes := a.replicaNodes(ctx, t)
	if len(nodes) == 0 || a.master.HoldsKey(o.Key) {
		return a.submitDetached(ctx, req)
	}
	if _, isKept := jobs.PoolOf(a.pool.Members()); isKept {
		return a.submitDetached(ctx, req)
	}

	q := replicas.Question{Program: a.document.Program, Key: o.Key, Line: t.Line()}
	if slices.Equal(o.Target.On, []string{a.name}) {
		q.Where = req.Target.Where
	}

	found, release, err := a.claims.Claim(ctx, q, nodes)
	if err != nil {
		return api.Submitted{}, err
	}
	defer release()

	if len(found) > 0 {
		return api.Submitted{Run: found[0].Job, Duplicate: true}, nil
	}
	return a.submitDetached(ctx, req)
}

// claimRun implements master.Config.ClaimRun. A schedule skips its time if an equal one on a replica
// has started a run after since, or is still running one.
func (a *Agent) claimRun(ctx context.Context, s *tasks.Submission, since time.Time) (release func(), _ error) {
	program := cmp.Or(a.host, a) // a caretaker runs the schedules of a stopped copy
	if !program.hasMade(s.Options.Start.Program) {
		return func() {}, nil
	}
	if err := program.awaitStart(ctx); err != nil {
		return nil, err
	}

	nodes := program.replicaNodes(ctx, &s.Task)
	if program.endTwin(ctx, a, s.Options.Key) {
		return nil, master.ErrRunsElsewhere
	}

	q := replicas.Question{Program: program.document.Program, Key: s.Options.Key, Line: s.Task.Line(), Schedule: s.Options.Name}
	found, release, err := program.claims.Claim(ctx, q, nodes)

	hasRun := func(other replicas.Answer) bool { return other.Running || other.LastRun.After(since) }
	if slices.ContainsFunc(found, hasRun) {
		release()
		return nil, master.ErrRunsElsewhere
	}
	return release, err
}

// askReplica implements replicas.Claims.Ask.
func (a *Agent) askReplica(ctx context.Context, node string, q replicas.Question) (answer replicas.Answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, replicas.AnswerTimeout+a.conns.TravelTime(node))
	defer cancel()

	// This header makes net/http repeat the request if the replica has just closed an idle connection.
	peers := jobs.Peers{Transport: a.conns.Keepers, Header: http.Header{"Idempotency-Key": nil}}
	err = peers.Call(ctx, http.MethodPost, node, replicas.Path, q, &answer)
	return answer, err
}

// serveReplica answers a replicas.Question. The keepers' node answers every program.
func (a *Agent) serveReplica(w http.ResponseWriter, r *http.Request) {
	const maxQuestionBytes = 64 << 10

	if membercall.RefuseBrowser(w, r) {
		return
	}

	var q replicas.Question
	if err := json.NewDecoder(io.LimitReader(r.Body, maxQuestionBytes)).Decode(&q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if isReplica := q.Program != "" && q.Program == cmp.Or(a.host, a).document.Program; !isReplica && a.term == nil {
		membercall.Answer(w, replicas.Answer{})
		return
	}

	ctx, cancel := context.WithTimeout(r.Context(), replicas.BusyAfter)
	defer cancel()

	answer := replicas.Answer{Busy: true}
	if a.awaitStart(ctx) == nil && a.claims.Settle(ctx, q) {
		answer = a.answerReplica(ctx, q)
	}

	if err := a.running(); errors.Is(err, ErrClosed) { // its master may have closed first
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	membercall.Answer(w, answer)
}

// answerReplica looks for the job in the agent that stores this host's keys. While one copy of the
// program takes them over from another, the answer is Busy.
func (a *Agent) answerReplica(ctx context.Context, q replicas.Question) replicas.Answer {
	if a.siblings != nil && !q.IsRelayed {
		holder, err := a.siblings.keyOwner(ctx, q.Key)
		if err != nil {
			return replicas.Answer{Busy: true}
		}

		if holder != "" {
			q.IsRelayed = true
			answer, err := a.askReplica(ctx, holder, q)

			var rejected *api.Error
			lacksRoute := errors.As(err, &rejected) && rejected.Status == http.StatusNotFound
			answer.Busy = answer.Busy || err != nil && !lacksRoute
			return answer
		}
	}

	job, isHeld := a.master.JobWithKey(q.Key)
	isSameWork := job.Line == q.Line || job.Line == "" // only the key of a removed job remains
	if !isHeld || !isSameWork || job.Schedule != q.Schedule {
		return replicas.Answer{}
	}
	if q.Where != "" && a.master.QueryOf(job.ID) != q.Where {
		return replicas.Answer{}
	}
	return replicas.Answer{Job: job.ID, LastRun: job.LastRun, Running: job.LastRunIsOpen}
}
