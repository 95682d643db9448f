package agent

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/replicas"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Without keepers, a schedule of Every is a replicas.Record, which replicas exchange when they meet
// and when it changes. Each replica keeps a job for it. When that job is due, the replica claims the
// run, starts it, and announces it to the others.

// exchangeRetry is how long to wait before telling a replica again that didn't answer.
const exchangeRetry = 5 * time.Second

// wallClock returns the clock by which an agent runs its schedules. Only tests change it.
var wallClock = func(*Config) func() time.Time { return time.Now }

// programAgent returns the program's own agent: a itself, or the agent that started a if a is a
// caretaker.
func (a *Agent) programAgent() *Agent { return cmp.Or(a.host, a) }

// openSchedules sets a.schedules, if this agent stores the jobs of a program.
func (a *Agent) openSchedules(context.Context) error {
	if a.term != nil || a.checkMaster() != nil || a.programAgent().cfg.Program == "" {
		return nil
	}

	a.schedules = replicas.OpenBook(replicas.BookConfig{
		Path:      a.home.Path("schedules.json"),
		Program:   phrase.Line(a.programAgent().cfg.Program),
		Master:    a.master,
		Now:       wallClock(&a.cfg),
		Log:       a.logger,
		MayCreate: a.mayCreateSchedule,
		SetOwner:  a.setOwner,
		Changed:   a.scheduleNews.Send,
	})
	return nil
}

// mayCreateSchedule implements replicas.BookConfig.MayCreate.
func (a *Agent) mayCreateSchedule(r *replicas.Record, isNew bool) bool {
	program := a.programAgent()
	isForThisHost := r.Host == "" || r.Host == program.name
	return (isForThisHost || !isNew) && slices.Contains(program.functions.Names(), r.Function)
}

// shareSchedules starts telling the other replicas about the schedules.
func (a *Agent) shareSchedules(context.Context) error {
	if a.schedules == nil {
		return nil
	}

	var told sync.Map // the version of the book that each node has seen
	a.wg.Go(func() {
		for change := range a.WatchMembers(a.ctx) {
			if !change.Member.Status.Present() {
				told.Delete(change.Member.ID)
			} else if a.programAgent().mergesWith(&change.Member) {
				a.scheduleNews.Send()
			}
		}
	})

	a.wg.Go(func() {
		var retry <-chan time.Time
		for a.awaitStart(a.ctx) == nil && a.programAgent().awaitStart(a.ctx) == nil {
			retry = nil
			if !a.tellReplicas(a.ctx, &told) {
				retry = time.After(exchangeRetry)
			}

			select {
			case <-a.scheduleNews:
			case <-retry:
			case <-a.ctx.Done():
				return
			}
		}
	})
	return nil
}

// tellReplicas exchanges the records with each replica that hasn't seen their current version, and
// reports whether all have answered.
func (a *Agent) tellReplicas(ctx context.Context, told *sync.Map) bool {
	version := a.schedules.Version()
	records, err := a.schedules.Merge(ctx, nil)
	if err != nil || len(records) == 0 { // a replica that has records tells this one
		return true
	}

	nodes := slices.DeleteFunc(a.programAgent().programNodes(), func(node string) bool {
		seen, _ := told.Load(node)
		return seen == version
	})

	answers := a.programAgent().exchange(ctx, nodes, records)
	for _, answer := range answers {
		told.Store(answer.Node, version)
		a.schedules.Merge(ctx, answer.Schedules) // fails only if the agent is closing
	}
	return len(answers) == len(nodes)
}

// mergesWith reports whether m runs the same program, with any functions.
func (a *Agent) mergesWith(m *membership.Member) bool {
	return isOtherMaster(m) && m.DocumentKnown && m.Document.Program == a.document.Program
}

// programNodes returns the members on other hosts that are known to run the same program. Only they
// may see its records, which contain arguments.
func (a *Agent) programNodes() (nodes []string) {
	for m := range a.pool.Present() {
		if a.mergesWith(m) {
			nodes = append(nodes, m.ID)
		}
	}
	return a.withoutSiblings(nodes)
}

// schedulesWithHeirs returns how many of owner's schedules go on at another replica if this one stops.
func (a *Agent) schedulesWithHeirs(owner *Agent) (n int) {
	if len(a.programNodes()) == 0 {
		return 0
	}

	schedules, _ := owner.master.Schedules() // there are none if it is closed
	for _, s := range schedules {
		if replicas.RecordOf(&s.Submission).Host == "" {
			n++
		}
	}
	return n
}

// exchange sends records to nodes, and returns the answers of those that have answered.
func (a *Agent) exchange(ctx context.Context, nodes []string, records []replicas.Record) []replicas.Answer {
	q := replicas.Question{Program: a.document.Program, Schedules: records, Merges: true}
	answers := a.claims.AskAll(ctx, q, nodes)

	for i, answer := range answers {
		if answer.Merges {
			continue
		}

		// A replica of release 12 only answers questions about one schedule.
		for _, r := range records {
			q := replicas.Question{Program: a.document.Program, Key: r.Key, Line: r.Line(), Schedule: r.Definition}
			if old, err := a.askReplica(ctx, answer.Node, q); err == nil {
				answers[i].Schedules = append(answers[i].Schedules, old.Records(r, wallClock(&a.cfg)())...)
			}
		}
	}
	return answers
}

// syncSchedules lets this host catch up with all replicas, and returns its records. A change that
// follows then counts as later than theirs. news is sent to this host and to the replicas first.
func (a *Agent) syncSchedules(ctx context.Context, news []replicas.Record) ([]replicas.Record, error) {
	if a.schedules == nil {
		return nil, nil
	}

	nodes := a.replicaNodes(ctx, "")
	if len(news) > 0 {
		nodes = a.programNodes()
	}

	q := replicas.Question{Program: a.document.Program, Schedules: news, Merges: true}
	for _, answer := range a.exchange(ctx, nodes, news) {
		q.Schedules = append(q.Schedules, answer.Schedules...)
	}

	answer, err := a.askOwnHost(ctx, q)
	return answer.Schedules, err
}

// askOwnHost returns the answer of the copy of this program that stores this host's keys.
func (a *Agent) askOwnHost(ctx context.Context, q replicas.Question) (answer replicas.Answer, _ error) {
	if a.siblings != nil {
		if _, err := a.siblings.keyOwner(ctx, q.Key); err != nil {
			return answer, err
		}
	}

	hasAnswered := wake.Until(ctx, siblingInterval/10, siblingPatience, func() bool {
		answer = a.answerReplica(ctx, q)
		return !answer.Busy
	})
	if !hasAnswered {
		return answer, cmp.Or(context.Cause(ctx), a.running(), errKeysAway)
	}
	return answer, nil
}

var errKeysAway = errors.New("the copy of this program that stores its schedules isn't responding; hint: try again")

// claimRun implements master.Config.ClaimRun.
func (a *Agent) claimRun(ctx context.Context, s *tasks.Submission, due master.Due) (release func(hasStarted bool), _ error) {
	program := a.programAgent()
	if a.schedules == nil || !program.hasMade(s.Options.Start.Program) {
		return func(bool) {}, nil
	}
	if err := program.awaitStart(ctx); err != nil {
		return nil, err
	}

	nodes := program.replicaNodes(ctx, s.Task.Name)
	if program.endTwin(ctx, a, s.Options.Key) {
		return nil, master.ErrRunsElsewhere
	}

	own := replicas.RecordOf(s)
	q := replicas.Question{Program: program.document.Program, Key: own.Key, Line: own.Line(), Schedule: own.Definition, Merges: true}
	answers, endClaim, err := program.claims.Claim(ctx, q, nodes)
	if err != nil {
		return nil, err
	}

	record, err := a.recordIfDue(ctx, own, answers, due)
	if err != nil {
		endClaim()
		return nil, err
	}

	return func(hasStarted bool) {
		if !hasStarted { // another replica may do better
			endClaim()
			return
		}

		record.Last = due.At.UTC()
		a.schedules.Merge(ctx, []replicas.Record{record}) // the job has its own note of the run
		endClaim()
		program.announceRun(ctx, record, answers)
	}, nil
}

// recordIfDue merges the answers to a claim, and returns the record of the schedule own. The error
// is master.ErrRunsElsewhere if this replica must not start the run.
func (a *Agent) recordIfDue(ctx context.Context, own replicas.Record, answers []replicas.Answer, due master.Due) (replicas.Record, error) {
	records, err := a.schedules.Merge(ctx, nil)
	if err != nil {
		return own, err
	}
	own, _ = replicas.Find(records, &own)

	var news []replicas.Record
	isTaken := false
	for _, answer := range answers {
		news = append(news, answer.Records(own, due.At)...)

		// A newer copy of release 12 has its own times.
		hasOwnRun := !answer.Merges && answer.LastRun.After(due.Since)
		isTaken = isTaken || answer.Running || hasOwnRun
	}

	if records, err = a.schedules.Merge(ctx, news); err != nil {
		return own, err
	}

	own, _ = replicas.Find(records, &own)
	if isTaken || !due.Remains(own.Done(due.At)) {
		return own, master.ErrRunsElsewhere
	}
	return own, nil
}

// announceRun sends a record to the replicas that have answered a claim.
func (a *Agent) announceRun(ctx context.Context, r replicas.Record, answers []replicas.Answer) {
	var nodes []string
	for _, answer := range answers {
		if answer.Merges {
			nodes = append(nodes, answer.Node)
		}
	}

	r.Submission = nil // a node that has answered may belong to another program
	a.claims.AskAll(ctx, replicas.Question{Program: a.document.Program, Schedules: []replicas.Record{r}}, nodes)
}

// RemoveSchedule cancels the schedule that this program has created with Every under a name, on all
// replicas and at the keepers. A run in progress continues. It does nothing if there is no such
// schedule, so call it at each start once you have deleted the call of Every. It doesn't need the
// schedule's function.
func (j Jobs) RemoveSchedule(ctx context.Context, name string) error {
	a := j.a
	if err := cmp.Or(a.running(), a.checkMaster()); err != nil {
		return err
	}

	key := scheduleKeyPrefix + name
	records, err := a.syncSchedules(ctx, nil)
	if err != nil {
		return err
	}

	records = slices.DeleteFunc(records, func(r replicas.Record) bool { return r.Key != key || !r.IsActive() })
	for i := range records {
		records[i].Cancel(wallClock(&a.cfg)())
	}
	if _, err := a.syncSchedules(ctx, records); err != nil {
		return err
	}

	id, err := a.findSchedule(ctx, key)
	if err == nil && !id.IsZero() {
		_, err = j.Cancel(ctx, id)
	}
	return err
}

// findSchedule returns this program's schedule with a key, at the keepers if there are any, and
// otherwise on this host. The ID is zero if there is none.
func (a *Agent) findSchedule(ctx context.Context, key string) (tasks.ID, error) {
	q := replicas.Question{Key: key, ScheduleOf: new(phrase.Line(a.cfg.Program))}

	var answer replicas.Answer
	var err error
	if keepers, isKept := jobs.PoolOf(a.pool.Members()); !isKept {
		answer, err = a.askOwnHost(ctx, q)
	} else if answer, err = a.askReplica(ctx, keepers.ID, q); err != nil || answer.Busy {
		err = errors.New("can't remove the schedule, because the keepers aren't responding; hint: check them with: scagent keep")
	}

	if err == nil && !answer.Merges {
		err = errors.New("can't remove the schedule, because release 12 stores it; hint: upgrade the keepers and this host's other copies, or use: scagent cancel ID")
	}
	return answer.Job, err
}
