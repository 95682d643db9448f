package inplace

import (
	"io/fs"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// checkName returns a conflict if e has a name that tasks aren't allowed to write.
func checkName(e *Entry) error {
	switch {
	case filetree.CheckStorable(e.Name) != nil || path.Clean(e.Name) != e.Name:
		return conflict("isn't a valid file name on this system")
	case projectdir.IsReserved(e.Name) && (!e.Mode.IsRegular() || strings.Contains(e.Name, "/")):
		return conflict("is a name that scagent reserves")
	}
	return checkNameInGit(e)
}

// place moves an entry from the stage to its destination. After an error, the entry is still in the
// stage.
func (v *delivery) place(e *Entry) error {
	if err := checkName(e); err != nil {
		return err
	}
	if e.Mode.IsDir() {
		return v.placeDir(e)
	}
	if e.Staged == "" {
		return v.touch(e)
	}

	s, err := v.subjectFor(e)
	if err != nil {
		return err
	}
	if s == nil { // a command that was killed has already placed it
		v.notePlacedEarlier(e)
		return nil
	}
	return v.carryOut(decide.Change(s.holds), e, s)
}

// subjectFor returns the subject for a staged entry, or nil if it is no longer in the stage.
func (v *delivery) subjectFor(e *Entry) (*subject, error) {
	arriving := v.stagedFile(e)
	if arriving == nil {
		return nil, nil
	}
	if err := v.checkWorkInGit(e.Name); err != nil {
		return nil, err
	}
	if v.HasFailed {
		v.done.Failed = append(v.done.Failed, v.failedFile(e.Name, arriving))
	}

	here, err := v.disk.lookUp(e.Name)
	if err != nil {
		return nil, err
	}
	if here != nil && here.IsDir() {
		return nil, &blockedError{e.Name, "is a directory locally"}
	}
	return v.subjectAt(e.Name, here, arriving), nil
}

func (v *delivery) notePlacedEarlier(e *Entry) {
	v.hasChanged = true
	v.unsynced = append(v.unsynced, filepath.Join(v.top, e.Name))

	if f := local.At(v.disk.root, e.Name); f != nil && f.Size() == e.Size && f.ModTime().Equal(e.ModTime) {
		v.placed.Add(e.Name, f, v.sentFile(e.Name) != nil)
	}
}

func (v *delivery) carryOut(d decide.Decision, e *Entry, s *subject) error {
	switch d.Action {
	case decide.Write:
		if err := v.write(e, s); err != nil {
			return err
		}
		v.decided.Add(d, e.Name)
		return nil
	case decide.Append:
		return v.append(e, s)
	case decide.Refresh:
		return v.refresh(e, s)
	case decide.Skip, decide.Keep:
		v.decided.Add(d, e.Name)
		return v.discard(e)
	case decide.Save:
		return v.saveAndWrite(d, e, s)
	case decide.SetAside:
		v.addNote(note.Kept, "%.200q %s, so the task's version is in %s", e.Name, d.Reason, v.shown(v.conflictDir()))
		return nil
	}
	return conflict(d.Reason)
}

func (v *delivery) addNote(code note.Code, format string, a ...any) {
	v.report.Notes = append(v.report.Notes, note.New(code, format, a...))
}

// setsMode reports whether the task chose the mode of e. If it didn't, a local change to the mode
// is preserved.
func (v *delivery) setsMode(e *Entry) bool {
	former := v.formers[e.Name]
	return !e.NoPermissions && (former == nil || former.Mode != e.Mode)
}

// refresh handles an entry whose contents don't need to be written, by updating the local file's
// time and mode.
func (v *delivery) refresh(e *Entry, s *subject) error {
	isNew := s.isNewHere()
	v.written[e.Name] = v.written[e.Name] || !isNew
	if !e.Mode.IsRegular() || !s.Present.Mode().IsRegular() {
		return v.discard(e)
	}

	isResult := s.Holds(decide.AsDelivered) || !s.Holds(decide.ArrivesAsSent) // a file that was only touched remains the user's own
	if isResult {
		v.placed.Add(e.Name, s.Arriving, s.isEdit()) // recorded only if the file ends up with the entry's time
	}
	if e.Hash != "" && s.Holds(decide.AsArriving) {
		v.noteHashed(e)
	}
	v.unsynced = append(v.unsynced, filepath.Join(v.top, e.Name)) // a killed command may have written it

	if !isNew {
		v.setTime(e, s)
		v.report.Written = append(v.report.Written, filepath.Join(v.top, e.Name))
	}
	if err := v.setMode(e, s); err != nil {
		return err
	}
	return v.discard(e)
}

// touch handles a file that the task has returned with the uploaded contents. As in refresh, it keeps
// its time if the user or another task has written it since.
func (v *delivery) touch(e *Entry) error {
	here, err := v.disk.lookUp(e.Name)
	if here == nil || !here.Mode().IsRegular() {
		return err
	}

	s := v.subjectAt(e.Name, here, nil)
	v.unsynced = append(v.unsynced, s.Path)

	if !s.isNewHere() && s.Holds(decide.AsSent) {
		isEdit := s.isEdit()
		v.setTime(e, s)

		v.written[e.Name] = true
		v.placed.Add(e.Name, local.At(v.disk.root, e.Name), isEdit)
		v.noteHashed(e)
		v.report.Written = append(v.report.Written, s.Path)
	}
	return v.setMode(e, s)
}

// setMode gives the local file the mode of e, if the task has chosen that.
func (v *delivery) setMode(e *Entry, s *subject) error {
	if !v.setsMode(e) || s.Present.Mode().Perm() == e.Mode {
		return nil
	}
	return v.disk.root.Chmod(e.Name, e.Mode)
}

// setTime gives the local file the time of e.
func (v *delivery) setTime(e *Entry, s *subject) {
	v.disk.root.Chtimes(e.Name, time.Time{}, e.ModTime) // fails if another user owns the file
	v.dated.First(s.Present.FileInfo, e.Name)
}

func (v *delivery) append(e *Entry, s *subject) error {
	if err := s.Append(); err != nil {
		return err
	}
	AfterStep()

	v.hasChanged = true
	v.written[e.Name] = true
	v.report.Written = append(v.report.Written, s.Path)
	return v.discard(e)
}

// fit gives a staged file the mode, group and ACL that it should have at its destination.
func (v *delivery) fit(e *Entry, s *subject) error {
	if !e.Mode.IsRegular() {
		return nil
	}
	if err := v.disk.openDir(path.Dir(e.Name)); err != nil {
		return err
	}

	if s.Present != nil && s.Present.Mode().IsRegular() && !v.setsMode(e) {
		if err := v.disk.root.Chmod(v.stagedName(e), s.Present.Mode().Perm()); err != nil {
			return err
		}
	}
	return v.rights.Fit(filepath.Join(v.top, v.stagedName(e)), s.Path, s.Present, s.Sent != nil && v.setsMode(e))
}

func (v *delivery) write(e *Entry, s *subject) error {
	if err := v.fit(e, s); err != nil {
		return err
	}
	if s.Present != nil && !s.Present.IsCurrent() { // it changed while it was being compared
		return conflict(decide.Edited)
	}
	return v.moveIn(e, s)
}

func (v *delivery) saveAndWrite(d decide.Decision, e *Entry, s *subject) error {
	if err := v.fit(e, s); err != nil {
		return err
	}
	if err := v.save(s); err != nil {
		return err
	}

	if isNamed := v.decided.Add(d, e.Name); !isNamed {
		v.mentionBin()
	}
	return v.moveIn(e, s)
}

func (v *delivery) moveIn(e *Entry, s *subject) error {
	if err := v.disk.moveIn(v.stagedName(e), e.Name); err != nil {
		return err
	}

	v.hasChanged = true
	v.written[e.Name] = true
	v.placed.Add(e.Name, s.Arriving, s.isEdit())
	v.noteHashed(e)
	if !v.isSynced {
		v.unsynced = append(v.unsynced, filepath.Join(v.top, e.Name))
	}
	v.report.Written = append(v.report.Written, filepath.Join(v.top, e.Name))
	return nil
}

func (v *delivery) discard(e *Entry) error { return v.disk.root.Remove(v.stagedName(e)) }

// placeDir creates a directory. Its mode and time are set later by restoreDirs, after its entries
// have been placed.
func (v *delivery) placeDir(e *Entry) error {
	here, err := v.disk.lookUp(e.Name)
	if err != nil {
		return err
	}
	if here != nil && !here.IsDir() {
		return notADirectory(e.Name, here)
	}
	if err := v.disk.openDir(e.Name); err != nil {
		return err
	}

	// If a new directory has the default mode, the task didn't choose it, so the local umask
	// applies.
	isUsual := v.formers[e.Name] == nil && (e.Mode.Perm() == filetree.ParentMode || e.Mode.Perm() == fs.ModePerm&^fsutil.Umask())
	if v.setsMode(e) && !isUsual {
		v.disk.finalModes[e.Name] = e.Mode.Perm()
	}
	if here == nil || !here.ModTime().After(v.project.SentAt) {
		v.disk.finalTimes[e.Name] = e.ModTime
	}
	return nil
}
