package inplace

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Most tasks of a list write one small file. Such a delivery is a single rename, so it can't be
// left half done, and needs no record. If the file replaces another, its contents are synced first,
// so a power cut leaves one whole version or the other. Its name is synced later, in a group.
//
// If the command ends before that, the ledger lacks the task. A later delivery then compares the
// file again, and finds it in place.

// onlyFile returns the file of a delivery that may take a single rename, or nil. Any other entries
// are directories that the task has left as they were, except for their times.
func (c *Changes) onlyFile() (file *Entry) {
	needsRecord := c.JoblogRow != "" || c.HasFailed || c.IsPartial // the row must be stored if the file is
	if needsRecord || len(c.Formers) > len(c.Entries) || slices.ContainsFunc(c.Formers, isRemoved) {
		return nil
	}

	for i := range c.Entries {
		switch e := &c.Entries[i]; {
		case c.keepsDir(e):
		case file == nil && e.Mode.IsRegular() && e.Staged != "" && e.Size < project.MinLooseBytes:
			file = e
		default:
			return nil
		}
	}
	return file
}

func isRemoved(f *filetree.Former) bool { return f.Removed }

// keepsDir reports whether e is a directory that was uploaded with the same mode.
func (c *Changes) keepsDir(e *Entry) bool {
	return e.Mode.IsDir() && slices.ContainsFunc(c.Formers, func(f *filetree.Former) bool { return f.Name == e.Name && f.Mode == e.Mode })
}

// applyOnlyFile applies a delivery whose onlyFile is e. If that file can't simply be written,
// isDone is false, and the file stays in the stage. The caller must hold the project's lock.
func (d *Directory) applyOnlyFile(stage string, c *Changes, e *Entry) (_ Report, isDone bool, _ error) {
	root, err := os.OpenRoot(d.top)
	if err != nil {
		return Report{}, false, err
	}
	defer root.Close()

	v := d.newDelivery(root, stage, c)
	v.isSynced = false

	s, decision := v.plainWriteOf(e)
	if s == nil {
		return Report{}, false, nil
	}
	if s.Present != nil {
		if err := ledger.SyncListed([]string{filepath.Join(d.top, v.stagedName(e))}); err != nil {
			return Report{}, false, d.writeError(err)
		}
	}

	if err := v.writeWithDirs(decision, e, s); err != nil {
		return Report{}, false, nil // a delivery with a record tries again, and keeps the file if it fails too
	}

	v.addDecidedNotes()
	err = v.record(nil)
	return v.report, true, err
}

// plainWriteOf returns the subject for e if the file only has to be written, and otherwise nil.
func (v *delivery) plainWriteOf(e *Entry) (*subject, decide.Decision) {
	if checkName(e) != nil {
		return nil, decide.Decision{}
	}
	s, err := v.subjectFor(e)
	if s == nil || err != nil {
		return nil, decide.Decision{}
	}

	// If a task has only added text, repeating its delivery could append that text to a log again.
	decision := decide.Change(s.holds)
	if decision.Action != decide.Write || s.Present != nil && s.Sent != nil && s.holds(decide.OnlyExtended) {
		return nil, decide.Decision{}
	}
	return s, decision
}

// writeWithDirs writes the file e, and gives the delivery's directories their times.
func (v *delivery) writeWithDirs(d decide.Decision, e *Entry, s *subject) error {
	defer v.disk.restoreDirs()

	for i := range v.Entries {
		if dir := &v.Entries[i]; dir != e {
			if err := v.place(dir); err != nil {
				return err
			}
		}
	}

	defer AfterStep()
	return v.carryOut(d, e, s)
}
