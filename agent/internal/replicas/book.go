package replicas

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

const (
	// forgetAfter is how long a record without a job is kept after its last change or run. A replica
	// that was stopped for longer can bring a cancelled schedule back.
	forgetAfter = 90 * 24 * time.Hour

	maxSubmissionBytes = 64 << 10
	// storeTimeout limits the wait for the journal while a job is changed.
	storeTimeout = 10 * time.Second
)

// BookConfig configures a Book.
type BookConfig struct {
	Path    string // the file that stores the records
	Program string // as in tasks.Start
	Master  *master.Master
	Now     func() time.Time
	Log     *slog.Logger

	// MayCreate reports whether this agent should create a job for a record. isNew is false if the job
	// would replace an earlier one.
	MayCreate func(r *Record, isNew bool) bool
	// SetOwner makes this host's user the owner of a job.
	SetOwner func(*tasks.Options)
	// Changed is called when there is news for the other replicas. It must not block.
	Changed func()
}

// Book holds the schedule records of one replica, and keeps a job in its master for each.
//
// Users and Every only ever change those jobs. The book notices that and updates the records. In
// the other direction, it creates, pauses and cancels jobs to follow records from other replicas.
type Book struct {
	BookConfig
	version atomic.Int64

	turn    chan struct{} // guards the fields below; a channel, because it is held during I/O
	entries []*entry
	saved   []byte
}

// entry is a record together with this replica's job for it.
type entry struct {
	Record
	Job     tasks.ID `json:"job,omitzero"`
	WasHeld bool     `json:"was_held,omitempty"` // whether the job was on hold when the book last looked
}

// storedBook is the format of the file. Fields may be added.
type storedBook struct {
	Schedules []*entry `json:"schedules"`
}

// OpenBook reads the records. If they are unreadable, it starts from the master's jobs.
func OpenBook(cfg BookConfig) *Book {
	b := &Book{BookConfig: cfg, turn: make(chan struct{}, 1)}

	var stored storedBook
	data, err := os.ReadFile(cfg.Path)
	if err == nil {
		err = json.Unmarshal(data, &stored)
	}

	switch {
	case errors.Is(err, fs.ErrNotExist):
		b.saved, _ = json.Marshal(stored) // a program without schedules needs no file
	case err != nil:
		b.Log.Warn("agent: can't read what is known of other replicas' schedules", logs.Quoted("err", err))
	default:
		b.entries = slices.DeleteFunc(stored.Schedules, func(e *entry) bool { return e == nil })
		b.saved = data
	}
	return b
}

// Version returns a number that grows whenever there is news for the other replicas.
func (b *Book) Version() int64 { return b.version.Load() }

// Merge adds records from other replicas, which may be none, brings the jobs up to date, and
// returns all records. It fails only if ctx ends or the master is closed.
func (b *Book) Merge(ctx context.Context, records []Record) ([]Record, error) {
	select {
	case b.turn <- struct{}{}:
		defer func() { <-b.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}

	jobs, err := b.Master.Schedules()
	if err != nil {
		return nil, err
	}
	jobs = slices.DeleteFunc(jobs, func(job master.Schedule) bool { return job.Submission.Options.Start.Program != b.Program })

	b.readJobs(jobs)
	for _, r := range records {
		b.add(r)
	}

	// The records are saved first, so that a restart doesn't take a new job for a new definition.
	b.save()
	b.updateJobs(context.WithoutCancel(ctx), jobs)
	b.entries = slices.DeleteFunc(b.entries, b.isObsolete)
	b.save()

	all := make([]Record, len(b.entries))
	for i, e := range b.entries {
		all[i] = e.Record
	}
	return all, nil
}

// RecordOf returns the record that a schedule has if no replica knows more about it.
func RecordOf(s *tasks.Submission) Record {
	r := Record{Key: s.Options.Key, Function: s.Task.Name, Definition: s.Options.Name}
	r.Host, _ = OnlyHost(s.Target.Where)
	return r
}

// OnlyHost returns the host that the query of a job names, if it names exactly one; see
// dispatch.OneWorker.
func OnlyHost(where string) (host string, found bool) {
	list, isList := bytes.CutPrefix([]byte(where), []byte("name in "))

	var names []string
	if !isList || json.Unmarshal(list, &names) != nil || len(names) != 1 {
		return "", false
	}
	return names[0], true
}

// Find returns the version of a schedule's record that is among records.
func Find(records []Record, schedule *Record) (Record, bool) {
	i := slices.IndexFunc(records, func(r Record) bool { return r.isSameSchedule(schedule) })
	if i < 0 {
		return Record{}, false
	}
	return records[i], true
}

func (b *Book) entryFor(r *Record) *entry {
	for _, e := range b.entries {
		if e.isSameSchedule(r) {
			return e
		}
	}

	e := &entry{Record: Record{Key: r.Key, Function: r.Function, Host: r.Host}}
	b.entries = append(b.entries, e)
	return e
}

func (b *Book) add(r Record) {
	if isFarAhead(r.Defined, b.Now()) {
		return
	}
	r.dropFuture(b.Now())

	e := b.entryFor(&r)
	b.replace(e, merge(e.Record, r))
}

func (b *Book) replace(e *entry, r Record) {
	if r.differsFrom(&e.Record) {
		b.version.Add(1)
		b.Changed()
	}
	e.Record = r
}

// readJobs updates the records with what has happened to the jobs.
func (b *Book) readJobs(jobs []master.Schedule) {
	for _, e := range b.entries {
		e.followClock(b.Now())
	}

	for _, job := range jobs {
		b.readJob(&job)
	}

	for _, e := range b.entries {
		if e.Job.IsZero() || jobOf(e, jobs) != nil {
			continue
		}

		// A job that the master doesn't know was lost with the journal, and is created again.
		if _, err := b.Master.Run(e.Job); err == nil {
			r := e.Record
			r.Cancel(b.Now())
			b.replace(e, r)
		}
		e.Job = tasks.ID{}
	}
}

func (b *Book) readJob(job *master.Schedule) {
	own := RecordOf(&job.Submission)
	e := b.entryFor(&own)
	r := e.Record

	if e.Job != job.Run.ID() {
		// A job replaces an equal one only if that was cancelled.
		isKnown := e.Job.IsZero() && r.IsActive() && r.Definition == own.Definition
		if !isKnown {
			r.define(job)
		}

		e.Job = job.Run.ID()
		e.WasHeld = false
	}

	switch {
	case job.Held == e.WasHeld:
	case job.Held:
		r.Held = r.stamp(b.Now())
	default:
		r.Released = r.stamp(b.Now())
	}
	e.WasHeld = job.Held

	b.replace(e, r)
}

// define makes a new job the schedule's definition.
func (r *Record) define(job *master.Schedule) {
	// Other replicas must not keep the times of an earlier, equal definition.
	if !r.Defined.IsZero() {
		r.Cancel(job.Run.ID().Time())
	}

	r.Defined = r.stamp(job.Run.ID().Time())
	r.Since = r.Defined
	r.Times = job.Times
	r.Definition = job.Submission.Options.Name

	r.Submission = nil
	if needsNoFiles(&job.Submission.Task) && len(job.Encoded) <= maxSubmissionBytes {
		r.Submission = job.Encoded
	}

	if !job.LastRun.IsZero() {
		r.Last = latest(r.Last, job.LastRun.Time().UTC())
	}
}

func needsNoFiles(t *tasks.Task) bool {
	return t.Kind == tasks.Function && t.Content == nil && t.Ship == "" && len(t.Inputs) == 0
}

func jobOf(e *entry, jobs []master.Schedule) *master.Schedule {
	for i := range jobs {
		if jobs[i].Run.ID() == e.Job {
			return &jobs[i]
		}
	}
	return nil
}

// updateJobs makes the jobs follow the records. After an error, the next Merge tries again.
func (b *Book) updateJobs(ctx context.Context, jobs []master.Schedule) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()

	// Outdated jobs end first, because another record may need their key.
	runs := map[*entry]*master.Run{}
	hadJob := map[*entry]bool{}
	for _, e := range b.entries {
		job := jobOf(e, jobs)
		hadJob[e] = job != nil

		switch {
		case job == nil:
		case e.IsActive() && e.Definition == job.Submission.Options.Name:
			runs[e] = job.Run
		default:
			e.Job = tasks.ID{}
			job.Run.Cancel(tasks.StopCancel)
			job.Run.Wait(ctx) // if this fails, so does the next submission
		}
	}

	for _, e := range b.entries {
		var err error
		run := runs[e]
		if run == nil && b.needsJob(e, !hadJob[e]) {
			run, err = b.createJob(ctx, e)
		}
		if run != nil && err == nil {
			err = b.updateJob(ctx, e, run)
		}

		if err != nil && !errors.Is(err, tasks.ErrDuplicate) {
			b.Log.Warn("agent: can't follow a schedule of another replica", "schedule", e.Key, logs.Quoted("err", err))
		}
	}
}

func (b *Book) needsJob(e *entry, isNew bool) bool {
	return e.IsActive() && len(e.Submission) > 0 && b.MayCreate(&e.Record, isNew)
}

func (b *Book) createJob(ctx context.Context, e *entry) (*master.Run, error) {
	s, err := master.DecodeSchedule(e.Submission)
	if err != nil {
		return nil, err
	}

	described := RecordOf(&s)
	isRight := described.isSameSchedule(&e.Record) && described.Definition == e.Definition
	if !isRight || !needsNoFiles(&s.Task) || s.Options.Start.Program != b.Program {
		return nil, fmt.Errorf("%w: its job differs from its description", tasks.ErrBadTask)
	}

	s.Options.Owner = ""
	b.SetOwner(&s.Options)

	run, err := b.Master.Submit(ctx, s)
	if err != nil {
		return nil, err
	}

	e.Job = run.ID()
	e.WasHeld = false
	return run, nil
}

func (b *Book) updateJob(ctx context.Context, e *entry, run *master.Run) error {
	if isHeld := e.IsHeld(); isHeld != e.WasHeld {
		if err := run.Change(ctx, tasks.Change{Hold: &isHeld}); err != nil {
			return err
		}
		e.WasHeld = isHeld
	}

	err := run.SetTimes(e.Times, e.Done(b.Now()))
	if errors.Is(err, master.ErrNoSchedule) { // a user has just cancelled it
		return nil
	}
	return err
}

func (b *Book) isObsolete(e *entry) bool {
	return e.Job.IsZero() && b.Now().Sub(latest(e.lastChange(), e.Last)) > forgetAfter
}

// save writes the records if they have changed. After an error, the next Merge tries again.
func (b *Book) save() {
	data, _ := json.Marshal(storedBook{b.entries}) // fails only for a year after 9999
	if bytes.Equal(data, b.saved) {
		return
	}

	if err := fsutil.WriteAtomically(b.Path, data, fsutil.WriteOptions{}); err != nil {
		b.Log.Warn("agent: can't save what is known of other replicas' schedules", logs.Quoted("err", err))
		return
	}
	b.saved = data
}
