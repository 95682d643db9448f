// Package ledger records which results a user's commands have delivered. The agent can't know that,
// because small files are sent inside a result, and a command may be killed before it has written
// them.
//
// A delivery is recorded only after its files have been synced to disk (queue.go). A power cut can
// therefore lose a record, which merely means that the files are compared again, but it can't leave
// a record without its files.
//
// The ledger is stored in scagent/ledger in the user's cache directory, or else in
// .scagent-cache/ledger in a project. Records are kept for 90 days. pages.go describes the format,
// and release7.go reads the earlier format, which has three ledgers.
package ledger

import (
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
)

// Ledger is the ledger of this user. Only one goroutine may use it, but any may call Sync and IsSynced.
type Ledger struct {
	book
	queue    queue
	release7 release7
}

// Open returns the ledger. Without a cache directory it is only in memory.
func Open() *Ledger {
	l := InMemory()
	if cache, err := os.UserCacheDir(); err == nil {
		l.dir = filepath.Join(cache, "scagent", "ledger")
		l.release7.cache = filepath.Join(cache, "scagent")
	}
	return l
}

// InMemory returns a ledger that reads and writes no file.
func InMemory() *Ledger { return &Ledger{} }

// UseProject stores the ledger inside the project at top if the user has no usable cache directory.
func (l *Ledger) UseProject(top string) {
	if dir := projectdir.CacheDir(top); projectdir.IsReserved(filepath.Base(dir)) {
		l.dir = filepath.Join(dir, "ledger")
	}
}

// Delivery describes the delivery of one task's files, for Record and RecordNow.
type Delivery struct {
	Task   tasks.ID
	SentAt time.Time // when the task's job was submitted
	// IsWhole says that the delivery is complete, so no later one needs to write more of the task's
	// files.
	IsWhole bool
	Results []Result

	Destination string // identifies where the files were written, if there is no project

	Project  *tasks.Project // nil if the task has no project
	Run      tasks.ID       // the run of the task; may be zero
	Conflict string         // the text of the conflict error, if any
	IsAlways bool           // the task has failed, and these are all its changes
	Failed   []FailedFile   // the files that a failed task returned to a project

	Unsynced []string // paths of the files and directories that have changed
	Then     func()   // if not nil, called once Unsynced has been synced
	Top      string   // parent directories are synced only up to this one; may be empty
}

// FailedFile is a version of a file that a failed task has returned.
type FailedFile struct {
	Index     int // the task's index in its job, which a retry shares
	Name, Sum string
}

// Record adds a delivery, and syncs its files in the background. This Ledger sees the record at
// once, but other commands see it only after the sync. Sync reports any disk error.
func (l *Ledger) Record(d Delivery) {
	l.queue.add(d.Top, d.Unsynced, l.remember(d.lines()), d.Then)
}

// RecordNow adds a delivery whose files are already synced, and writes the record immediately.
func (l *Ledger) RecordNow(d Delivery) error {
	lines := d.lines()
	if err := write(l.locate(lines), false); err != nil {
		return err
	}

	l.remember(lines)
	return nil
}

// Sync waits until the files of all recorded deliveries are safely on disk. Once a sync has failed,
// Record stores no later delivery.
func (l *Ledger) Sync() error { return l.queue.wait() }

// IsSynced reports whether Sync would return nil at once.
func (l *Ledger) IsSynced() bool { return l.queue.isIdle() }

func (d *Delivery) lines() []line {
	lines := d.linesOfResults()

	if d.IsWhole && len(d.Failed) > 0 {
		failed := line{time: d.Project.SentAt}
		for _, f := range d.Failed {
			failed.Keys = append(failed.Keys, f.key(d.Project))
		}
		lines = append(lines, failed)
	}

	if d.IsWhole && d.Conflict != "" && !d.Run.IsZero() {
		lines = append(lines, line{time: d.Run.Time(), Keys: []string{conflictKey(d.Run)}, Value: d.Conflict})
	}

	if d.IsWhole {
		keys := []string{taskKey(d.Task), destinationKey(d.Task, d.Destination)}
		if d.IsAlways {
			keys = append(keys, alwaysKey(d.Task))
		}
		lines = append(lines, line{time: d.Task.Time(), Keys: keys, Value: d.Conflict})
	}
	return lines
}

func taskKey(task tasks.ID) string { return keyOf("task", task) }

func conflictKey(run tasks.ID) string { return keyOf("conflict", run) }

func alwaysKey(task tasks.ID) string { return keyOf("always", task) }

func destinationKey(task tasks.ID, destination string) string {
	return keyOf("destination", task, destination)
}

func (f FailedFile) key(p *tasks.Project) string {
	return keyOf("failed", p.Path, f.Index, f.Name, f.Sum)
}

// Delivered reports whether a task's files have been delivered to any destination without a
// conflict.
func (l *Ledger) Delivered(task tasks.ID) bool {
	conflict, found := l.find(task.Time(), taskKey(task))
	return found && conflict == "" || l.release7.received(task)
}

// DeliveredTo reports whether a task's files have been delivered to the given Delivery.Destination
// without a conflict. Deliveries in the three-ledger format have no destination, and match any.
func (l *Ledger) DeliveredTo(task tasks.ID, destination string) bool {
	conflict, found := l.find(task.Time(), destinationKey(task, destination))
	return found && conflict == "" || l.release7.received(task)
}

// Applied reports whether a task's changes have been applied to project p. conflict is the error
// text of that delivery, or empty if there was no conflict.
func (l *Ledger) Applied(task tasks.ID, p *tasks.Project) (conflict string, found bool) {
	if conflict, found := l.find(task.Time(), taskKey(task)); found {
		return conflict, true
	}
	return l.release7.applied(task, p)
}

// AppliedAlways reports whether all changes of a failed task have been applied (see
// Delivery.IsAlways). It is separate from Applied, because such a delivery may follow an ordinary
// one for the same task.
func (l *Ledger) AppliedAlways(task tasks.ID) (conflict string, found bool) {
	return l.find(task.Time(), alwaysKey(task))
}

// ConflictOfTask returns the error text of a task's delivery, or "" unless it had a conflict.
func (l *Ledger) ConflictOfTask(task tasks.ID) string {
	conflict, _ := l.find(task.Time(), taskKey(task))
	return conflict
}

// ConflictOfRun returns the error text of the last conflict among the tasks of a run, or "".
func (l *Ledger) ConflictOfRun(run tasks.ID) string {
	conflict, _ := l.find(run.Time(), conflictKey(run))
	return conflict
}

// HasFailedFile reports whether a failed task has returned the file version f to project p.
func (l *Ledger) HasFailedFile(f FailedFile, p *tasks.Project) bool {
	_, found := l.find(p.SentAt, f.key(p))
	return found || l.release7.hasFailedFile(f, p)
}

// Checkpoint returns the fingerprints of the files and directories that fetch last wrote into dir
// for a job's checkpoint, by name. The map is never nil.
func (l *Ledger) Checkpoint(job tasks.ID, dir string) map[string]string {
	text, found := l.find(job.Time(), keyOf("checkpoint", job, dir))
	if !found {
		text = l.release7.checkpoint(job, dir)
	}

	var byName map[string]string
	if err := json.Unmarshal([]byte(text), &byName); err != nil || byName == nil {
		return map[string]string{}
	}
	return byName
}

// RecordCheckpoint stores the fingerprints that Checkpoint returns. The record is written in the
// background, after the paths in unsynced have been synced.
func (l *Ledger) RecordCheckpoint(job tasks.ID, dir string, byName map[string]string, unsynced []string) {
	text, _ := json.Marshal(byName) // can't fail for a map of strings
	stored := line{time: job.Time(), Keys: []string{keyOf("checkpoint", job, dir)}, Value: string(text)}
	l.queue.add("", unsynced, l.remember([]line{stored}), nil)
}
