package inplace

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/agent/files/delivery/saved"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filelock"
	"github.com/scagent/scagent/tasks/store/tree"
)

// Directory gets the changes of the tasks that share a tasks.Project. Only one goroutine may use it.
type Directory struct {
	top     string
	project *tasks.Project
	isAside bool // it is another directory than the project

	written     map[string]bool // by earlier deliveries of this value
	lastArrival time.Time       // of a result, by the clock of the disk

	ownStates map[int64]bool // the times at which this job has sent the project, see OpenLater

	ledger *ledger.Ledger
	bin    *bin
}

type bin struct {
	*saved.Bin
	isMentioned bool
}

// Open returns the directory of a project. The caller syncs the ledger after the last delivery.
func Open(p *tasks.Project, l *ledger.Ledger) *Directory {
	top := filepath.FromSlash(p.Path)
	l.UseProject(top)
	return &Directory{
		top:       top,
		project:   p,
		written:   map[string]bool{},
		ownStates: map[int64]bool{p.SentAt.UnixNano(): true},
		ledger:    l,
		bin:       &bin{Bin: saved.NewBin(top, p.SentAt)},
	}
}

// OpenLater is Open for a further state of the same project. The removed files of both stay in one place.
func (d *Directory) OpenLater(p *tasks.Project) *Directory {
	later := Open(p, d.ledger)
	later.bin = d.bin
	later.ownStates = d.ownStates
	later.ownStates[p.SentAt.UnixNano()] = true
	return later
}

// OpenAside returns a directory that only collects the new and changed files of a project that was sent at some time.
// They replace those of other jobs, but two tasks can conflict.
func OpenAside(top string, sentAt time.Time, l *ledger.Ledger) *Directory {
	return &Directory{
		top:     top,
		project: &tasks.Project{SentAt: sentAt},
		isAside: true,
		written: map[string]bool{},
		ledger:  l,
		bin:     &bin{Bin: saved.NewBin(top, sentAt)},
	}
}

// Bin returns the bin for the files that the changes remove or replace.
func (d *Directory) Bin() *saved.Bin { return d.bin.Bin }

// Top returns the path of the directory.
func (d *Directory) Top() string { return d.top }

// Changes are those of one task. They are also its record, in msgpack.
type Changes struct {
	Task  tasks.ID
	Index int // of the task in its job, also in a retry

	Entries []Entry // a directory precedes its entries
	Formers []*tree.Former

	HasFailed bool // the task; a retry may replace its files
	IsAlways  bool // these are all changes of the failed task, with its removals
	IsPartial bool // a later delivery may bring the rest; nothing is removed

	IsLarge bool // Deliver sets it, see addChecksums

	JoblogRow string // with its newline; may be empty

	Project *tasks.Project // Deliver sets it

	IsDoubtful bool // see decide.IsDoubtful
}

// Entry is a new or changed file, link or directory.
type Entry struct {
	Name     string
	Mode     fs.FileMode
	ModTime  time.Time
	Size     int64
	Checksum uint64 // Deliver sets it; 0: none
	Staged   string // its name in the stage; empty for a directory

	NoPermissions bool // see tree.Entry
}

// Report says what a delivery has done.
type Report struct {
	Written []string // paths of files and links
	Removed int
	Notes   []note.Note
}

// Delivered reports whether the changes of a task have been applied. The error is that of their delivery.
// isAlways is as in Changes.
func (d *Directory) Delivered(task tasks.ID, isAlways bool) (bool, error) {
	if d.isAside {
		return false, nil
	}

	conflict, isDelivered := d.ledger.Applied(task, d.project)
	if isAlways {
		conflict, isDelivered = d.ledger.AppliedAlways(task)
	}
	if conflict != "" {
		return true, &ConflictError{conflict}
	}
	return isDelivered, nil
}

// The names in the stage.
const (
	recordName = "record"
	markerName = "removals-done"
)

// Deliver applies the changes in a stage, unless that was done before. The caller removes the stage if it is still there.
func (d *Directory) Deliver(ctx context.Context, stage string, c *Changes) (Report, error) {
	if d.isAside {
		c.Formers = nil
		return d.apply(filepath.Base(stage), c)
	}

	c.Project = d.project
	if err := writeRecord(stage, c); err != nil {
		return Report{}, fmt.Errorf("can't write to %s: %w", d.top, tree.WithoutTemporary(err))
	}

	unlock, err := lock(ctx, d.top)
	if err != nil {
		return Report{}, err
	}
	defer unlock()

	notes, err := finishLocked(d.top, d.ledger)
	if err != nil {
		return Report{Notes: notes}, err
	}
	if isDelivered, err := d.Delivered(c.Task, c.IsAlways); isDelivered {
		return Report{Notes: notes}, err
	}

	if err := os.Rename(stage, filepath.Join(d.top, pendingName())); err != nil {
		return Report{Notes: notes}, err
	}
	report, err := d.apply(pendingName(), c)
	report.Notes = append(notes, report.Notes...)
	return report, err
}

// lock waits until no other command of this user changes a project.
func lock(ctx context.Context, top string) (unlock func(), _ error) {
	const pause = 5 * time.Millisecond

	dir := projectdir.RecordDir(top)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}

	for ctx.Err() == nil {
		if err := filelock.TryLock(f); err != filelock.ErrLocked { // with another error, the disk has no locks
			return func() { filelock.Release(f) }, nil
		}
		time.Sleep(pause)
	}

	f.Close()
	return nil, context.Cause(ctx)
}
