// Package ledger records what the commands of a user have delivered. The agent does not know that: small files travel
// inside a result, and a command may be killed before it has written them. It is not part of the stable API.
//
// A delivery is recorded after its files are on the disk (queue.go). So a power cut can lose a record, and then the
// files are only compared again. It cannot leave a record without its files.
//
// # Files
//
// The ledger is scagent/ledger in the user's cache directory, or else .scagent-cache/ledger in a project. It has a directory
// for each day, and in that a page for each minute. A fact is on the page of a time that its reader knows, such as that
// in the id of a task. Each line of a page is JSON, and gives one value to some keys, which are hashes. A page stays for 90 days
// after its last line.
//
// The three ledgers of release 7 are still read (release7.go).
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

// UseProject moves the ledger into a project if the user has no usable cache directory.
func (l *Ledger) UseProject(top string) {
	if dir := projectdir.CacheDir(top); projectdir.IsReserved(filepath.Base(dir)) {
		l.dir = filepath.Join(dir, "ledger")
	}
}

// Delivery is the arrival of the files of one task.
type Delivery struct {
	Task   tasks.ID
	SentAt time.Time // of its job
	// IsWhole: no later delivery needs to bring more files of the task.
	IsWhole bool
	Results []Result

	Destination string // without a project: a text that stands for the places of the files

	Project  *tasks.Project // nil without one
	Conflict string         // the error of the delivery
	IsAlways bool           // the task has failed, and these are all its changes
	Failed   []FailedFile   // only in a project

	Unsynced []string // paths of the files and directories that have changed
	Then     func()   // is called when they are on the disk; may be nil
	Top      string   // see SyncBelow
}

// FailedFile is a version of a file that a failed task has returned.
type FailedFile struct {
	Index     int // of the task in its job, also in a retry
	Name, Sum string
}

// Record adds a delivery. This Ledger knows it at once, and other commands when its files are on the disk. An error of
// the disk appears in Sync.
func (l *Ledger) Record(d Delivery) {
	l.queue.add(d.Top, d.Unsynced, l.remember(d.lines()), d.Then)
}

// RecordNow adds a delivery whose files are on the disk.
func (l *Ledger) RecordNow(d Delivery) error {
	lines := d.lines()
	if err := write(l.locate(lines), false); err != nil {
		return err
	}

	l.remember(lines)
	return nil
}

// Sync returns when the files of all recorded deliveries are on the disk. After an error, no later delivery is stored.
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

func alwaysKey(task tasks.ID) string { return keyOf("always", task) }

func destinationKey(task tasks.ID, destination string) string {
	return keyOf("destination", task, destination)
}

func (f FailedFile) key(p *tasks.Project) string {
	return keyOf("failed", p.Path, f.Index, f.Name, f.Sum)
}

// Delivered reports whether the files of a task have arrived anywhere, without a conflict.
func (l *Ledger) Delivered(task tasks.ID) bool {
	conflict, found := l.find(task.Time(), taskKey(task))
	return found && conflict == "" || l.release7.received(task)
}

// DeliveredTo is Delivered for one Delivery.Destination. Release 7 has recorded none, so its deliveries count for all.
func (l *Ledger) DeliveredTo(task tasks.ID, destination string) bool {
	conflict, found := l.find(task.Time(), destinationKey(task, destination))
	return found && conflict == "" || l.release7.received(task)
}

// Applied reports whether the changes of a task have arrived in its project. conflict is the error of their delivery.
func (l *Ledger) Applied(task tasks.ID, p *tasks.Project) (conflict string, found bool) {
	if conflict, found := l.find(task.Time(), taskKey(task)); found {
		return conflict, true
	}
	return l.release7.applied(task, p)
}

// AppliedAlways is Applied for a delivery with IsAlways, which may follow one without.
func (l *Ledger) AppliedAlways(task tasks.ID) (conflict string, found bool) {
	return l.find(task.Time(), alwaysKey(task))
}

// HasFailedFile reports whether a failed task has returned a version of a file to a project.
func (l *Ledger) HasFailedFile(f FailedFile, p *tasks.Project) bool {
	_, found := l.find(p.SentAt, f.key(p))
	return found || l.release7.hasFailedFile(f, p)
}

// Checkpoint returns the fingerprints of what fetch has written into a directory for the checkpoint of a job, by name.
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

// RecordCheckpoint replaces what Checkpoint returns, when the paths are on the disk.
func (l *Ledger) RecordCheckpoint(job tasks.ID, dir string, byName map[string]string, unsynced []string) {
	text, _ := json.Marshal(byName) // it has only texts
	stored := line{time: job.Time(), Keys: []string{keyOf("checkpoint", job, dir)}, Value: string(text)}
	l.queue.add("", unsynced, l.remember([]line{stored}), nil)
}
