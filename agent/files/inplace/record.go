package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// recordVersion is the first byte of a stage's record file. The rest of the file is one task's
// Changes in msgpack.
const recordVersion = 1

// sharedPendingName is an earlier name of the stage being applied, which may still be on disk. It
// has no user ID, so all users shared it.
const sharedPendingName = filetree.TemporaryPrefix + "delivery"

// pendingName returns the name of the stage that is being applied. Each user has one.
func pendingName() string { return ofThisUser(sharedPendingName) }

func ofThisUser(name string) string {
	if id := os.Geteuid(); id >= 0 {
		return fmt.Sprint(name, "-", id)
	}
	return name
}

// pendingIn returns the names of the stages that killed commands of this user have left in a project.
func pendingIn(top string) (names []string) {
	if isMine(filepath.Join(top, sharedPendingName)) {
		names = append(names, sharedPendingName)
	}
	if exists(filepath.Join(top, pendingName())) {
		names = append(names, pendingName())
	}
	return slices.Compact(names)
}

func isMine(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && local.IsMine(info)
}

// needsSyncs reports whether each step of the delivery must be synced. That is the case if a power
// cut could lose an uploaded file, or if the changes are too large for checksums that would reveal
// lost data.
func (c *Changes) needsSyncs() bool {
	return c.IsLarge || slices.ContainsFunc(c.Formers, func(f *filetree.Former) bool { return !f.Mode.IsDir() })
}

// writeRecord writes the record of c into the stage. It either syncs the staged files, or stores
// their checksums in the record.
func writeRecord(stage string, c *Changes) error {
	if !c.needsSyncs() {
		c.addChecksums(stage)
	}

	packed, err := tasks.PackUTC(c)
	if err != nil {
		return err
	}

	record := filepath.Join(stage, recordName)
	if err := os.WriteFile(record, append([]byte{recordVersion}, packed...), 0o600); err != nil || !c.needsSyncs() {
		return err
	}

	files := []string{record}
	for _, e := range c.Entries {
		if e.Mode.IsRegular() {
			files = append(files, filepath.Join(stage, e.Staged))
		}
	}
	return ledger.SyncBelow(stage, files) // the stage's own name is synced after it is renamed
}

// Finish completes the deliveries that killed commands of this user have left in a directory, or in one above it.
func Finish(ctx context.Context, dir string) (notes []note.Note, _ error) {
	dir, err := filetree.RealPath(dir)
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if len(pendingIn(dir)) == 0 || !exists(projectdir.RecordDir(dir)) {
			continue
		}

		unlock, err := lock(ctx, dir)
		if err != nil {
			return notes, err
		}
		l := ledger.Open()
		more, err := finishLocked(dir, l)
		syncErr := l.Sync() // also sync what was delivered before an error
		unlock()

		notes = append(notes, more...)
		if err := cmp.Or(err, syncErr); err != nil {
			return notes, err
		}
	}
	return notes, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// finishLocked completes the interrupted deliveries in top. The caller must hold the project's
// lock. Conflicts are returned as notes, and an error means that a delivery is still pending.
func finishLocked(top string, l *ledger.Ledger) (notes []note.Note, _ error) {
	for _, name := range pendingIn(top) {
		more, err := finishStage(top, name, l)
		if notes = append(notes, more...); err != nil {
			return notes, err
		}
	}
	return notes, nil
}

func finishStage(top, name string, l *ledger.Ledger) (notes []note.Note, _ error) {
	stage := filepath.Join(top, name)
	c, err := readRecord(stage)
	if err != nil {
		return nil, fmt.Errorf("can't finish an interrupted download: %w", err)
	}
	if c == nil {
		return nil, os.RemoveAll(stage)
	}

	c.Project.Path = filepath.ToSlash(top)
	notes = []note.Note{note.New(note.Interrupted, "finishing the interrupted download of task %s", c.Task.Short())}
	if !c.needsSyncs() && c.dropTornFiles(top, stage) {
		c.IsPartial = true
		notes = append(notes, note.New(note.Interrupted, "some of the task's files weren't saved before the interruption; hint: download them with: scagent fetch %s", c.Task.Short()))
	}

	report, err := Open(c.Project, l).apply(name, c)
	notes = append(notes, report.Notes...)
	if err != nil && !exists(stage) {
		return append(notes, note.New(note.Unwritten, "%v", err)), nil
	}
	return notes, err
}

// readRecord reads the record in a stage. It returns nil if the record is missing or incomplete,
// which a power cut can cause only for a delivery that needed no syncs.
func readRecord(stage string) (*Changes, error) {
	record, err := os.ReadFile(filepath.Join(stage, recordName))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil || len(record) == 0:
		return nil, err
	case record[0] > recordVersion:
		return nil, fmt.Errorf("%s was written by a newer version of scagent; hint: run the command again with that version", stage)
	}

	c := &Changes{}
	if err := tasks.Unpack(record[1:], c); err != nil || c.Project == nil {
		return nil, nil
	}
	return c, nil
}
