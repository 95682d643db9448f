package inplace

import (
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/tree"
)

// checkName returns a conflict if no task may change an entry.
func checkName(e *Entry) error {
	switch {
	case tree.CheckStorable(e.Name) != nil || path.Clean(e.Name) != e.Name:
		return conflict("is a name that this system does not allow")
	case project.RepositoryOf(e.Name) != "":
		return conflict("is left out, because no task writes into a .git; clone with -setup, or name the results with -out")
	case projectdir.IsReserved(e.Name) && (!e.Mode.IsRegular() || strings.Contains(e.Name, "/")):
		return conflict("is a name that scagent uses itself")
	}
	return nil
}

// place gives an entry its name. After an error it is still in the stage.
func (v *delivery) place(e *Entry) error {
	if err := checkName(e); err != nil {
		return err
	}
	if e.Mode.IsDir() {
		return v.placeDir(e)
	}

	arrived := v.stagedVersion(e)
	if arrived == nil { // before a kill
		v.hasChanged = true
		return nil
	}
	if slices.Contains(v.project.Logs, e.Name) {
		v.addNote("%.200q is the output of this command, so the task's version is in %s", e.Name, v.shown(v.conflictDir()))
		return nil
	}
	if v.HasFailed {
		v.provisional = append(v.provisional, provisionalKey(v.Index, e.Name, arrived.sum()))
	}

	switch here, err := v.disk.lookUp(e.Name); {
	case err != nil:
		return err
	case here == nil:
		return v.placeAtFreeName(e, arrived)
	case here.IsDir():
		return &blockedError{e.Name, "is a directory here"}
	default:
		return v.placeOver(e, arrived, here)
	}
}

func (v *delivery) addNote(format string, a ...any) {
	v.report.Notes = append(v.report.Notes, fmt.Sprintf(format, a...))
}

func (v *delivery) placeAtFreeName(e *Entry, arrived *version) error {
	switch sent := v.sentVersion(e.Name); {
	case sent == nil, v.formers[e.Name].Added, v.isInCache(e.Name):
		return v.moveIn(e)
	case arrived.equals(sent):
		return v.discard(e)
	}
	return conflict("was removed here since it was sent")
}

// placeOver decides between an entry and the file or link that has its name.
func (v *delivery) placeOver(e *Entry, arrived *version, here fs.FileInfo) error {
	present := v.versionAt(e.Name, here)
	sent := v.sentVersion(e.Name)

	switch {
	case arrived.equals(present), arrived.equals(sent):
		return v.updateMetadata(e, here)
	case present.equals(sent):
		return v.replace(e, here)
	case present.equals(versionOf(v.covered[e.Name])):
		return v.replaceUnsent(e)
	case sent == nil && !v.isNewHere(e.Name, here), v.isDispensable(e.Name, here, present):
		return v.replaceUnsent(e)
	}
	return v.conflictWith(e.Name)
}

// setsMode reports whether the task has chosen the mode of an entry. Otherwise a change of the mode here stays.
func (v *delivery) setsMode(e *Entry) bool {
	former := v.formers[e.Name]
	return !e.NoPermissions && (former == nil || former.Mode != e.Mode)
}

// updateMetadata applies an entry that brings no new contents.
func (v *delivery) updateMetadata(e *Entry, here fs.FileInfo) error {
	isNew := v.isNewHere(e.Name, here)
	v.written[e.Name] = v.written[e.Name] || !isNew
	if !e.Mode.IsRegular() || !here.Mode().IsRegular() {
		return v.discard(e)
	}

	if !isNew {
		v.disk.root.Chtimes(e.Name, time.Time{}, e.ModTime) // an error: it belongs to another user
		v.report.Written = append(v.report.Written, filepath.Join(v.top, e.Name))
	}
	if v.setsMode(e) && here.Mode().Perm() != e.Mode {
		if err := v.disk.root.Chmod(e.Name, e.Mode); err != nil {
			return err
		}
	}
	return v.discard(e)
}

func (v *delivery) replace(e *Entry, here fs.FileInfo) error {
	if e.Mode.IsRegular() && here.Mode().IsRegular() && !v.setsMode(e) {
		if err := v.disk.root.Chmod(v.stagedName(e), here.Mode().Perm()); err != nil {
			return err
		}
	}

	if here.Mode().IsRegular() && v.hasWriter(e.Name) {
		return conflict("is open for writing here, and a new file would not get these writes")
	}
	if !v.disk.isStill(e.Name, here) { // reading a large file takes a while
		return v.conflictWith(e.Name)
	}
	return v.moveIn(e)
}

func (v *delivery) hasWriter(name string) bool {
	f, err := v.disk.root.Open(name)
	if err != nil {
		return false
	}
	defer f.Close()
	return fsutil.HasWriter(f)
}

// replaceUnsent keeps the present file in the trash, because the task has not seen it.
func (v *delivery) replaceUnsent(e *Entry) error {
	if !v.isAside && !v.written[e.Name] {
		if err := v.moveToTrash(e.Name); err != nil {
			return err
		}
	}
	return v.moveIn(e)
}

func (v *delivery) moveIn(e *Entry) error {
	if err := v.disk.moveIn(v.stagedName(e), e.Name); err != nil {
		return err
	}

	v.hasChanged = true
	v.written[e.Name] = true
	v.report.Written = append(v.report.Written, filepath.Join(v.top, e.Name))
	return nil
}

func (v *delivery) discard(e *Entry) error { return v.disk.root.Remove(v.stagedName(e)) }

// placeDir makes a directory. It gets its mode and time when its entries have arrived.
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

	// The usual mode of a new directory is no choice of the task, so the umask applies.
	isUsual := v.formers[e.Name] == nil && e.Mode.Perm() == tree.ParentMode
	if v.setsMode(e) && !isUsual {
		v.disk.finalModes[e.Name] = e.Mode.Perm()
	}
	if here == nil || !here.ModTime().After(v.project.SentAt) {
		v.disk.finalTimes[e.Name] = e.ModTime
	}
	return nil
}
