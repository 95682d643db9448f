package master

import (
	"errors"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// A task keeps the output of its last few attempts that didn't produce its result. That output
// stays in memory as long as the task does. It is also stored in one journal record, which is
// removed together with the result.

const (
	// maxPastOutputBytes is the total size of a task's past outputs above which the older ones are
	// shortened.
	maxPastOutputBytes = 2 << 20

	// A shortened output keeps this much of the head and tail of each stream.
	shortHeadBytes = 4 << 10
	shortTailBytes = 28 << 10
)

// ErrNoAttempt is returned for an attempt that a task never had, or no longer lists.
var ErrNoAttempt = errors.New("no such attempt")

// pastOutputs are the outputs of a task's earlier attempts, in the order in which the attempts
// ended.
type pastOutputs []record.PastOutput

// bytes returns the size of the outputs in memory.
func (ps pastOutputs) bytes() (n int64) {
	for i := range ps {
		n += int64(len(ps[i].Stdout) + len(ps[i].Stderr) + len(ps[i].Order))
	}
	return n
}

// blocks returns the approximate size of the outputs' journal record, in blockBytes.
func (ps pastOutputs) blocks() uint32 {
	if len(ps) == 0 {
		return 0
	}
	return recordBlocks(int(ps.bytes()))
}

// of returns the output of attempt n, or nil.
func (ps pastOutputs) of(n uint32) *record.PastOutput {
	i := slices.IndexFunc(ps, func(p record.PastOutput) bool { return p.N == n })
	if i < 0 {
		return nil
	}
	return &ps[i]
}

// with returns a copy of ps with p appended. It drops or shortens older outputs to stay within the
// limits.
func (ps pastOutputs) with(p record.PastOutput) pastOutputs {
	ps = slices.DeleteFunc(slices.Clone(ps), func(old record.PastOutput) bool { return old.N == p.N })
	ps = append(ps, p)
	ps = slices.Delete(ps, 0, max(0, len(ps)-tasks.MaxPast))

	for i := 0; i < len(ps)-1 && ps.bytes() > maxPastOutputBytes; i++ {
		r := ps[i].Result()
		output.Shorten(r, shortHeadBytes, shortTailBytes)
		ps[i] = record.PastOutputOf(r)
	}
	return ps
}

// pastOutputs returns the past outputs that t has in memory.
func (t *task) pastOutputs() pastOutputs {
	if t.extra == nil {
		return nil
	}
	return t.extra.pastOutputs
}

// keepPastOutput stores o, the output of attempt n of t, which ended on w without producing the
// result. o may be nil. It may be called after t has ended, and a second call for the same attempt
// replaces the output.
func (t *task) keepPastOutput(n uint32, w *worker, o *output.Attempt) {
	m := t.run.m
	isStored := m.tasks[t.ID] == t && !t.run.Options.Ephemeral
	if o == nil || o.Received == 0 || !isStored {
		return
	}

	stored := tasks.Result{Attempt: n, Worker: w.Info.Name, WorkerID: w.ID}
	o.Store(&stored)

	before := t.pastOutputs()
	after := before.with(record.PastOutputOf(&stored))
	t.allocExtra().pastOutputs = after
	if t.result != nil { // the store has already counted the task's size
		m.store.endedBytes += after.bytes() - before.bytes()
	}

	if !t.run.ledger.wantsExtras() {
		return
	}

	// A full disk may reject the record, so that it never delays a result.
	t.run.blocks += max(after.blocks(), before.blocks()) - before.blocks()
	m.cfg.Journal.Try(func(error) {}, journal.Record{Kind: record.KindPastOutputs, ID: t.ID, Value: record.Encode(after)})
}

// forgetPastOutputs frees the memory of the past outputs of t, which leaves the store.
func (t *task) forgetPastOutputs() {
	if t.extra != nil {
		t.extra.pastOutputs = nil
	}
}

// restorePastOutputs reads the past outputs of a task that has not ended. The task continues without them if they cannot
// be read.
func (rs *restore) restorePastOutputs(t *task) {
	kept, err := record.Read[pastOutputs](rs.Reader, record.KindPastOutputs, t.ID)
	if err != nil {
		return
	}

	t.allocExtra().pastOutputs = *kept
	t.run.blocks += kept.blocks()
}

// orphanedPastOutputs returns the records that remove the past outputs of unknown tasks. Old journals can have them.
func (rs *restore) orphanedPastOutputs() (orphans []journal.Record) {
	for id := range rs.AllIDs(record.KindPastOutputs, tasks.ID{}) {
		_, hasEnded := rs.ends[id]
		if !hasEnded && rs.m.tasks[id] == nil && rs.blockOf(id) == nil {
			orphans = append(orphans, journal.Record{Kind: record.KindPastOutputs, ID: id})
		}
	}
	return orphans
}

// AttemptOutput returns the stored output of attempt n of a task, as events of the type EventOutput. There are none if
// the attempt has written nothing, or if its output was not kept. The error is ErrUnknown for an unknown task, and
// ErrNoAttempt for an unknown attempt.
func (m *Master) AttemptOutput(id tasks.ID, n uint32) ([]Event, error) {
	stored := m.outputInMemory(id, n) // first, because the task may end meanwhile

	res, err := m.Task(id)
	if err != nil {
		return nil, err
	}

	isNewest := n > 0 && res.Attempt == n
	if isNewest && res.State.Final() {
		stored = &res
	}
	if stored == nil {
		if stored, err = m.archive.PastOutput(id, n); err != nil {
			return nil, err
		}
	}

	isListed := isNewest || slices.ContainsFunc(res.Past, func(p tasks.PastAttempt) bool { return p.N == n })
	switch {
	case stored == nil && !isListed:
		return nil, ErrNoAttempt
	case stored == nil:
		return nil, nil
	}

	var events []Event
	e := Event{Task: id, Index: res.Index, Worker: stored.Worker, WorkerID: stored.WorkerID, Attempt: n}
	for _, chunk := range output.BacklogOf(stored) {
		events = append(events, e.withOutput(chunk))
	}
	return events, nil
}

// outputInMemory returns the worker and output of a running or past attempt, or nil if they aren't
// in memory.
func (m *Master) outputInMemory(id tasks.ID, n uint32) *tasks.Result {
	m.mu.Lock()
	defer m.mu.Unlock()

	t := m.tasks[id]
	if t == nil {
		return nil
	}
	if p := t.pastOutputs().of(n); p != nil {
		return p.Result()
	}

	o, open := t.output, t.attemptNumbered(n)
	if open != nil {
		o = open.output
	}
	if o == nil || o.N != n || t.state().Final() {
		return nil
	}

	r := t.resultSoFar()
	if open != nil {
		r.Attempt = n
		r.Worker = open.worker().Info.Name
		r.WorkerID = open.worker().ID
	}
	o.Store(&r)
	return &r
}
