package master

import (
	"errors"
	"fmt"
	"regexp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// A run with a record that cannot be read is set aside. Its records and files stay on disk, and none of its tasks starts.
// A release that can read the record continues the run.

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

// setAside leaves a run out of this start.
func (rs *restore) setAside(run tasks.ID, cause error) {
	m := rs.m
	rs.unreadable[run] = true
	m.archive.aside[run] = true
	m.ids.Past(run)
	m.logAside(run, cause)
}

func (m *Master) logAside(run tasks.ID, cause error) {
	m.cfg.log().Warn("tasks: a job cannot be read, and is set aside; a newer scagent may have stored it", "run", run, "err", cause)
}

// setAsideLocked loads no more blocks of b. The tasks in memory continue, and a cancellation ends the others.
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
	return r.hasUnloadedTasksLocked() && r.batch.stored.aside
}

// blobName matches the name of a blob inside any record.
var blobName = regexp.MustCompile(`[0-9a-f]{64}`)

// holdFilesOfAside protects the files of the runs that are set aside. It finds them by their names, because the records
// cannot be decoded.
func (rs *restore) holdFilesOfAside() {
	store := rs.m.cfg.Contents
	hold := func(value []byte) {
		for _, name := range blobName.FindAll(value, -1) {
			if c := (tasks.Content{Blob: string(name)}); !store.Gone(c) {
				store.Hold(&c)
			}
		}
	}
	holdRecord := func(kind journal.Kind, id tasks.ID) {
		if value, err := rs.Get(kind, id); err == nil {
			hold(value)
		}
	}

	for id := range rs.unreadable {
		holdRecord(record.KindRun, id)
		holdRecord(record.KindBlock, id)
	}
	for id, hasNoRun := range rs.ends {
		if hasNoRun {
			holdRecord(record.KindEnd, id)
		}
	}
	for _, b := range rs.blocks {
		if b.found {
			continue
		}
		for _, c := range b.inputs {
			hold([]byte(c.Blob))
		}
	}
	for id, value := range rs.Records(record.KindFiles, tasks.ID{}) {
		if b := rs.blockOf(id); b == nil || !b.found {
			hold(value)
		}
	}
}
