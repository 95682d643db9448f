package master

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// A run with an unreadable record is set aside, which means that none of its tasks starts. Its
// records and files stay on disk, and so do the jobs that it waits for or retries. A release that
// can read the record will continue the run.

// unread describes the records that New couldn't read. It doesn't change after New returns.
type unread struct {
	exist bool
	runs  map[tasks.ID]bool     // the runs that are set aside
	runOf map[tasks.ID]tasks.ID // maps their tasks to these runs, except for tasks in blocks
}

func newUnread() unread {
	return unread{runs: map[tasks.ID]bool{}, runOf: map[tasks.ID]tasks.ID{}}
}

// ReadsAll reports whether New could read all records of the journal.
func (m *Master) ReadsAll() bool { return !m.unread.exist }

// asideReason is why the tasks of a run that is set aside wait.
var asideReason = &tasks.Wait{Code: tasks.WaitSetAside}

// asideText says why a run is set aside, and what to do.
var asideText = wording.Wait(asideReason)

// asideError is the answer to a request for a run that is set aside.
type asideError struct{ run tasks.ID }

func (e asideError) Error() string { return fmt.Sprintf("job %s: %s", e.run, asideText) }

// isUnreadable reports whether err concerns the contents of one record, and not the journal.
func isUnreadable(err error) bool {
	return errors.Is(err, record.ErrFormat) || errors.Is(err, tasks.ErrBadTarget)
}

// setAside skips an unreadable run until the next start of the master. outline contains the fields
// of its record that this release understands.
func (rs *restore) setAside(run tasks.ID, outline *record.Run, cause error) {
	m := rs.m
	rs.unreadable[run] = true
	m.unread.runs[run] = true
	m.ids.Past(run)
	m.logAside(run, cause)

	for _, t := range outline.Tasks {
		m.unread.runOf[t.ID] = run
		m.ids.Past(t.ID)
	}
	rs.keepJobsFor(run, outline)
}

// keepJobsFor protects the jobs and files that a run which was set aside will need once it can be
// read again.
func (rs *restore) keepJobsFor(run tasks.ID, outline *record.Run) {
	m := rs.m
	if round := outline.Options.Round; round != nil {
		m.retention.Pin(round.Job)
	}

	if when := outline.Options.Start; when != nil {
		for _, job := range slices.Concat(when.After, when.AfterAny) {
			m.retention.Pin(job)
		}
	}
	m.consumers.addLocked(run, &outline.Options)

	if outline.Start != nil { // temporary files stay on their workers only while a master holds them
		jobfiles.EachContent(outline.Start.Files, m.cfg.Contents.Hold)
	}
}

func (m *Master) logAside(run tasks.ID, cause error) {
	m.cfg.log().Warn("tasks: skipping an unreadable job, which a newer scagent may have stored", "run", run, "err", cause)
}

// setAsideLocked stops loading the blocks of b, because one is unreadable. Tasks that are already
// in memory continue. The others wait until they are cancelled.
func (b *Batch) setAsideLocked(cause error) {
	if b.stored.aside {
		return
	}

	b.stored.aside = true
	b.m.logAside(b.id, cause)
	b.noticeLocked("aside", "waiting: "+asideText)
}

// isAsideLocked reports whether r is a batch whose waiting tasks cannot be read.
func (r *Run) isAsideLocked() bool {
	return r.set.unloaded() > 0 && r.batch.stored.aside
}

// noteLaterKinds notes the records whose kinds this release does not know, and protects their files.
func (rs *restore) noteLaterKinds() {
	for kind := record.FirstFreeKind; kind <= record.LastFreeKind; kind++ {
		for _, value := range rs.Records(kind, tasks.ID{}) {
			rs.keepUnread(value)
		}
	}
}

// keepUnread protects the files of a record that is not restored.
func (rs *restore) keepUnread(value []byte) {
	rs.m.unread.exist = true

	store := rs.m.cfg.Contents
	for _, c := range journal.FilesIn(value) {
		if !store.Gone(c) {
			store.Hold(&c)
		}
	}
}

// holdFilesOfAside protects the files that are mentioned in records which don't belong to any
// restored run.
func (rs *restore) holdFilesOfAside() {
	keep := func(id tasks.ID, kinds ...journal.Kind) {
		for _, kind := range kinds {
			if value, err := rs.Get(kind, id); err == nil {
				rs.keepUnread(value)
			}
		}
	}

	for id := range rs.unreadable {
		keep(id, record.KindRun, record.KindTotals, record.KindBlock, record.KindAttempt)
	}
	for id, hasNoRun := range rs.ends {
		if hasNoRun {
			keep(id, record.KindEnd)
		}
	}

	for _, b := range rs.blocks {
		if b.found {
			continue
		}

		keep(b.First, record.KindBlock)
		for id, value := range rs.Records(record.KindEnd, taskid.Plus(b.First, -1)) {
			if b.Compare(id) != 0 {
				break
			}
			rs.keepUnread(value)
		}
	}

	for id, value := range rs.Records(record.KindFiles, tasks.ID{}) {
		if b := rs.blockOf(id); b == nil || !b.found {
			rs.keepUnread(value)
		}
	}
}
