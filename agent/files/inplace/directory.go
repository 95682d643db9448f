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
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Directory applies the changes of tasks that share a tasks.Project to a local directory. Only one
// goroutine may use it.
type Directory struct {
	top     string
	project *tasks.Project
	isAside bool // it isn't the project's own directory (see OpenAside)

	written     map[string]bool // files that earlier deliveries through this Directory wrote
	dated       filetree.Links  // local files with several names whose times a delivery has set
	lastArrival time.Time       // when the last result was written, by the file system's clock

	ownStates map[int64]bool // the times at which this job uploaded the project (see OpenLater)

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
		dated:     filetree.Links{},
		ownStates: map[int64]bool{p.SentAt.UnixNano(): true},
		ledger:    l,
		bin:       &bin{Bin: saved.NewBin(top, p.SentAt)},
	}
}

// OpenLater returns a Directory for a later upload of the same project. It shares d's bin, so that
// the backups of removed files stay in one place.
func (d *Directory) OpenLater(p *tasks.Project) *Directory {
	later := Open(p, d.ledger)
	later.bin = d.bin
	later.ownStates = d.ownStates
	later.ownStates[p.SentAt.UnixNano()] = true
	return later
}

// OpenAside returns a Directory outside the project, which only collects new and changed files.
// sentAt is when the project was uploaded. The files replace those from other jobs, but two tasks
// of this job can still conflict.
func OpenAside(top string, sentAt time.Time, l *ledger.Ledger) *Directory {
	return &Directory{
		top:     top,
		project: &tasks.Project{SentAt: sentAt},
		isAside: true,
		dated:   filetree.Links{},
		written: map[string]bool{},
		ledger:  l,
		bin:     &bin{Bin: saved.NewBin(top, sentAt)},
	}
}

// Bin returns the bin for the files that the changes remove or replace.
func (d *Directory) Bin() *saved.Bin { return d.bin.Bin }

// Top returns the path of the directory.
func (d *Directory) Top() string { return d.top }

// Changes describes what one task changed in a project. Encoded in msgpack, it is also the record
// from which an interrupted delivery is finished.
type Changes struct {
	Task  tasks.ID
	Run   tasks.ID // zero in the records of earlier releases
	Index int      // the task's index in its job, which a retry shares

	Entries []Entry // a directory precedes its entries
	Formers []*filetree.Former

	HasFailed bool // the task failed, so a retry may replace its files
	IsAlways  bool // these are all of a failed task's changes, including removals
	IsPartial bool // a later delivery may bring the rest; nothing is removed

	IsLarge bool // too large for checksums, so it is synced instead; set by Deliver

	JoblogRow string // the task's job log row, including the newline; may be empty

	Project *tasks.Project // Deliver sets it

	IsDoubtful bool // the task succeeded, but may not have done all its work
}

// Entry is a new or changed file, link or directory.
type Entry struct {
	Name     string
	Mode     fs.FileMode
	ModTime  time.Time
	Size     int64
	Checksum uint64 // set by Deliver; 0 if there is none
	Staged   string // its name in the stage; empty for a directory, and for a file that still has the uploaded contents

	NoPermissions bool // see filetree.Entry

	Hash string // the SHA-256 of a file in hex, or "" if it isn't known
}

// Report says what a delivery has done.
type Report struct {
	Written []string // paths of files and links
	Removed int
	Notes   []note.Note
}

// Delivered reports whether a task's changes have already been applied. If that delivery had a
// conflict, it also returns the ConflictError. With isAlways, it considers only a delivery that had
// Changes.IsAlways set.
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

// These are the names of the bookkeeping files in a stage.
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
	file := c.onlyFile()
	if file == nil { // the syncs may take long, so don't hold the lock yet
		if err := writeRecord(stage, c); err != nil {
			return Report{}, d.writeError(err)
		}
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

	if file != nil {
		report, isDone, err := d.applyOnlyFile(filepath.Base(stage), c, file)
		if isDone || err != nil {
			report.Notes = append(notes, report.Notes...)
			return report, err
		}
		if err := writeRecord(stage, c); err != nil {
			return Report{Notes: notes}, d.writeError(err)
		}
	}

	if err := os.Rename(stage, filepath.Join(d.top, pendingName())); err != nil {
		return Report{Notes: notes}, err
	}
	report, err := d.apply(pendingName(), c)
	report.Notes = append(notes, report.Notes...)
	return report, err
}

func (d *Directory) writeError(err error) error {
	return fmt.Errorf("can't write to %s: %w", d.top, filetree.WithoutTemporary(err))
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
		if err := filelock.TryLock(f); err != filelock.ErrLocked { // any other error means that the file system has no locks
			return func() { filelock.Release(f) }, nil
		}
		time.Sleep(pause)
	}

	f.Close()
	return nil, context.Cause(ctx)
}
