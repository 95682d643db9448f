package agent

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/membercall"
	"github.com/scagent/scagent/agent/internal/replicas"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// Replicas are members that have the same Config.Program and register a job's function. Each stores
// its own jobs, but asks the others before it uses a key or starts a schedule's run; see package
// replicas. Copies on one host have no need to ask each other (program_siblings.go).

// programDigest returns the value for membership.Document.Program.
func (a *Agent) programDigest() string {
	if a.checkMaster() != nil {
		return ""
	}
	return digestOfProgram(a.cfg.Program)
}

// replicaNodes returns this program's other replicas that register a function, or any if function is
// empty. It includes members of which that isn't known yet, and first waits until the agent knows its
// pool.
func (a *Agent) replicaNodes(ctx context.Context, function string) (nodes []string) {
	program := a.document.Program
	if program == "" {
		return nil
	}

	deadline, _ := ctx.Deadline()
	if await := a.owners.AwaitSearch; await != nil {
		await(ctx, deadline)
	} else {
		(&poolSearch{a: a}).awaitSeed(ctx, deadline)
	}

	isReplica := func(d *membership.Document) bool {
		return d.Program == program && (function == "" || slices.Contains(d.Functions, function))
	}
	for m := range a.pool.Present() {
		switch {
		case m.Self && !isReplica(&m.Document):
			return nil
		case isOtherMaster(m) && (!m.DocumentKnown || isReplica(&m.Document)):
			nodes = append(nodes, m.ID)
		}
	}

	return a.withoutSiblings(nodes)
}

func (a *Agent) withoutSiblings(nodes []string) []string {
	if a.siblings == nil {
		return nodes
	}
	return slices.DeleteFunc(nodes, a.siblings.isSibling)
}

// submitAmongReplicas is like submitDetached, but returns a replica's job if that has the key.
func (a *Agent) submitAmongReplicas(ctx context.Context, req api.SubmitRequest, o *tasks.JobOptions) (api.Submitted, error) {
	t := req.Task.Task()
	if o.Key == "" || t.Kind != tasks.Function {
		return a.submitDetached(ctx, req)
	}

	nodes := a.replicaNodes(ctx, t.Name)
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

	if job := replicas.OldestJob(found); !job.IsZero() {
		return api.Submitted{Run: job, Duplicate: true}, nil
	}
	return a.submitDetached(ctx, req)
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
	const maxQuestionBytes = 8 << 20

	if membercall.RefuseBrowser(w, r) {
		return
	}

	var q replicas.Question
	if err := json.NewDecoder(io.LimitReader(r.Body, maxQuestionBytes)).Decode(&q); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if isReplica := q.Program != "" && q.Program == a.programAgent().document.Program; !isReplica && a.term == nil {
		membercall.Answer(w, replicas.Answer{Merges: true})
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

	answer := a.describeJob(q)
	answer.Merges = true
	if a.schedules == nil || !q.Merges && len(q.Schedules) == 0 {
		return answer
	}

	records, err := a.schedules.Merge(ctx, q.Schedules)
	answer.Busy = err != nil
	if q.Merges {
		answer.Schedules = slices.DeleteFunc(records, func(r replicas.Record) bool { return q.Key != "" && r.Key != q.Key })
	}
	return answer
}

// describeJob answers q from the jobs that this agent stores.
func (a *Agent) describeJob(q replicas.Question) replicas.Answer {
	job, isHeld := a.master.JobWithKey(q.Key)

	isSameWork := job.Line == q.Line || job.Line == "" // only the key of a removed job remains
	matches := isSameWork && job.Schedule == q.Schedule
	if q.ScheduleOf != nil {
		matches = job.Schedule != "" && (isSameWork || job.Program == *q.ScheduleOf)
	}

	if !isHeld || !matches {
		return replicas.Answer{}
	}
	if q.Where != "" && a.master.QueryOf(job.ID) != q.Where {
		return replicas.Answer{}
	}
	return replicas.Answer{Job: job.ID, LastRun: job.LastRun, Running: job.LastRunIsOpen}
}
