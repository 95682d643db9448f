package delivery

import (
	"fmt"
	"os"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// move moves a staged file or link to its destination, unless package decide says that the local
// file must stay.
func (d *outputs) move(f *arrival) error {
	switch f.staged {
	case "":
		return fmt.Errorf("%s: the worker didn't send its contents", f.to.path)
	case f.to.path: // keepIfPresent found the right contents already in place
		d.countWritten(f)
		return nil
	}

	dir, err := d.paths.make(f.to.parent())
	if err != nil {
		return err
	}

	s := d.subjectOf(f)
	decision := decide.Output(s.holds)
	switch decision.Action {
	case decide.Skip:
		if d.task.Reused {
			d.countWritten(f)
		}
		return nil
	case decide.Keep:
		d.keep(f, decision)
		return nil
	case decide.Conflict:
		return fmt.Errorf("%s: %s; hint: download this one to another directory with: scagent fetch -out-dir DIR ID", f.to.path, decision.Reason)
	}

	if dir.returnedLink != "" && s.Present != nil && decision.Action != decide.Refresh {
		return returnedLinkError(dir.returnedLink, "results would replace files behind it")
	}
	if err := d.change(s, decision); err != nil {
		return fmt.Errorf("%s: %w", f.to.path, filetree.WithoutTemporary(err))
	}

	d.countWritten(f)
	return nil
}

func (d *outputs) keep(f *arrival, decision decide.Decision) {
	d.r.tally.Kept++

	switch isNamed := d.decided.Add(decision, f.to.path); {
	case isNamed:
	case decision.Reason == decide.Newer:
		d.addNote(note.Kept, "kept %s, which %s; hint: replace it with: scagent fetch %s", f.to.path, decision.Reason, d.task.ID.Short())
	default:
		d.addNote(note.Kept, "kept %s, which %s", f.to.path, decision.Reason)
	}
}

func (d *outputs) addNote(code note.Code, format string, a ...any) {
	d.notes = append(d.notes, note.New(code, format, a...))
}

// change carries out a decision that updates the destination: Write, Append, Refresh or Save.
func (d *outputs) change(s *subject, decision decide.Decision) error {
	dropsFile := decision.Action == decide.Write && s.Present != nil && !s.Present.IsDir()
	if dropsFile && !s.Present.IsCurrent() { // it changed while it was being compared
		decision = decide.Decision{Action: decide.Save, Reason: decide.Edited}
	}
	s.wasEdit = s.isEdit()

	if decision.Action == decide.Append {
		return s.Append()
	}
	if err := d.fit(s); err != nil {
		return err
	}

	switch decision.Action {
	case decide.Refresh:
		return d.refresh(s)
	case decide.Save:
		if err := d.save(s, decision); err != nil {
			return err
		}
	}
	return d.write(s)
}

// fit gives a staged file the group and the ACL that it should have at its destination.
func (d *outputs) fit(s *subject) error {
	if !s.Mode.IsRegular() {
		return nil
	}
	return d.rights.Fit(s.staged, s.to.path, s.Present, s.Sent != nil && s.Sent.Mode != s.Mode)
}

// refresh gives a local file that already has the right contents the result's mode and time. A
// symbolic link is left alone, so that a link that the user uploaded isn't marked as coming from a
// task.
func (d *outputs) refresh(s *subject) error {
	if s.Present.IsLink() {
		return nil
	}

	hasOtherNames := filetree.Linked(s.Present.FileInfo) || filetree.Linked(s.Arriving.FileInfo)
	if !hasOtherNames || s.Present.HasWriter() {
		if err := d.setMetadata(s); err == nil { // this fails if another user owns the file
			d.notePlaced(s)
			return nil
		}
	}

	if err := ledger.SyncFiles([]string{s.staged}); err != nil {
		return err
	}
	return d.write(s)
}

func (d *outputs) setMetadata(s *subject) error {
	if staged := local.At(local.Paths{}, s.staged); staged != nil && !s.Present.HasMode(staged.Mode()) {
		if err := os.Chmod(s.to.path, staged.Mode()); err != nil {
			return err
		}
	}

	if d.task.Reused {
		return nil
	}
	return os.Chtimes(s.to.path, time.Time{}, s.Arriving.ModTime())
}

func (d *outputs) save(s *subject, decision decide.Decision) error {
	renamed, err := d.bin().TakeOrRename(s.to.path, decision.Reason == decide.Open)
	switch {
	case err != nil:
		return err
	case renamed != "":
		d.addNote(note.Saved, "replaced %s, and renamed the old file to %s", s.to.path, renamed)
	default:
		d.decided.Add(decision, s.to.path)
	}
	return nil
}

func (d *outputs) write(s *subject) error {
	if isSymbolicLink(s.arrival) && s.Present != nil && s.Present.IsDir() {
		os.Remove(s.to.path) // a link may replace an empty directory
	}
	if err := os.Rename(s.staged, s.to.path); err != nil {
		return err
	}

	d.notePlaced(s)
	return nil
}

func (d *outputs) notePlaced(s *subject) {
	if !d.isValue(s.arrival) {
		d.placed.Add(s.to.path, s.Arriving, s.wasEdit)
	}
}

func (d *outputs) countWritten(f *arrival) {
	d.r.countWritten(f.to.path)
	if f.isPartial {
		d.partial = f.to.path
	}
	if !d.isValue(f) {
		d.done.Unsynced = append(d.done.Unsynced, f.to.path)
	}
}
