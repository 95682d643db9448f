package inplace

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// removals returns the entries that the task removed and that still have to be removed locally.
// Each directory comes after its contents.
func (v *delivery) removals() (list []*filetree.Former) {
	if v.IsPartial || v.HasFailed && !v.IsAlways || v.disk.has(path.Join(v.stage, markerName)) {
		return nil
	}

	for _, f := range v.Formers {
		if f.Removed {
			list = append(list, f)
		}
	}
	slices.SortFunc(list, func(a, b *filetree.Former) int { return strings.Compare(b.Name, a.Name) })
	return list
}

// freedNames returns the set of names that removals will free, normalized with fold.
func freedNames(removals []*filetree.Former) map[string]bool {
	freed := map[string]bool{}
	for _, f := range removals {
		freed[fold(f.Name)] = true
	}
	return freed
}

// removeAll carries out the removals, or none of them if the delivery has any problem. reusesNames
// says that new entries will take some of the names. It then writes the marker file, so that a
// repeated delivery doesn't remove the new entries.
func (v *delivery) removeAll(removals []*filetree.Former, reusesNames bool) error {
	var present []*subject
	for _, f := range removals {
		if s, err := v.checkRemoval(f); err != nil {
			v.addProblem(f.Name, err)
		} else if s != nil {
			present = append(present, s)
		}
	}
	if len(v.problems) > 0 {
		return nil
	}

	if err := v.sync(); err != nil {
		return err
	}
	v.remove(present)
	if !reusesNames {
		return nil
	}

	if err := v.sync(); err != nil {
		return err
	}
	v.disk.changedDirs[v.stage] = true
	if err := v.disk.root.WriteFile(path.Join(v.stage, markerName), nil, 0o600); err != nil {
		return err
	}
	return v.sync()
}

// checkRemoval returns the local entry to remove for f. It returns nil if there is nothing to
// remove, for example because another task has made the same change.
func (v *delivery) checkRemoval(f *filetree.Former) (*subject, error) {
	if err := checkRemovedName(f); err != nil {
		return nil, err
	}

	if err := v.checkWorkInGit(f.Name); err != nil {
		return nil, err
	}

	here, err := v.disk.lookUp(f.Name)
	var blocked *blockedError
	switch {
	case errors.As(err, &blocked) && (blocked.why == otherSpelling || v.arriving[blocked.name]):
		return nil, nil
	case here == nil:
		return nil, err
	case isWholeRepository(f.Name):
		return v.subjectAt(f.Name, here, nil), nil
	case f.Mode.IsDir() && (!here.IsDir() || v.keptDirs[f.Name]):
		return nil, nil
	case f.Mode.IsDir():
		return v.subjectAt(f.Name, here, nil), nil
	case here.IsDir() && v.arriving[f.Name]:
		return nil, nil
	}

	s := v.subjectAt(f.Name, here, nil)
	switch d := decide.Removal(s.holds); d.Action {
	case decide.Write:
		return s, nil
	case decide.Conflict:
		return nil, fmt.Errorf("%w, but this task removed it", conflict(d.Reason))
	default:
		v.decided.Add(d, f.Name)
		v.keepDirsAbove(f.Name)
		return nil, nil
	}
}

func (v *delivery) keepDirsAbove(name string) {
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		v.keptDirs[dir] = true
	}
}

func (v *delivery) remove(present []*subject) {
	// Decide first, because the CACHEDIR.TAG may be among the removed files.
	isDisposable := map[*subject]bool{}
	for _, s := range present {
		isDisposable[s] = !s.Present.IsDir() && !decide.NeedsBackup(s.holds)
	}

	var stayed filetree.NameList
	for _, s := range present {
		if s.Present.IsDir() && !isWholeRepository(s.name) {
			if err := v.removeDir(s.name); err != nil {
				stayed.Add(s.name)
			}
			continue
		}

		remove := v.save
		if isDisposable[s] && s.Present.IsCurrent() {
			remove = v.delete
		}
		if err := remove(s); err != nil {
			v.addProblem(s.name, err)
			return
		}
		if v.IsDoubtful { // otherwise the user expects the removal, as with make clean
			v.mentionBin()
		}
		if isWholeRepository(s.name) {
			v.noteMovedRepository(s.name)
		}
		v.report.Removed++
	}

	if stayed.Count > 0 {
		v.addNote(note.Kept, "kept directories that the task removed, because they contain files that weren't uploaded: %s", stayed)
	}
}

func (v *delivery) removeDir(name string) error {
	if pointer := v.lonePointerIn(name); pointer != nil {
		if err := v.save(pointer); err != nil {
			return err
		}
	}
	return v.disk.remove(name)
}

// delete removes a file without a backup.
func (v *delivery) delete(s *subject) error {
	defer AfterStep()

	if err := v.disk.remove(s.name); err != nil {
		return err
	}
	v.hasChanged = true
	return nil
}

func (v *delivery) save(s *subject) error {
	defer AfterStep()

	if err := v.disk.openDir(path.Dir(s.name)); err != nil {
		return err
	}

	isExpendable := s.Holds(decide.MadeByJob) && !v.IsDoubtful
	if err := v.bin.Take(filepath.Join(v.top, s.name), filepath.FromSlash(s.name), isExpendable); err != nil {
		return fmt.Errorf("saving its old version in %s failed: %w", v.bin.Dir(), err)
	}

	v.hasChanged = true
	v.disk.forget(s.name)
	return nil
}

// mentionBin adds a note that says where the backups are, once per job.
func (v *delivery) mentionBin() {
	if !v.bin.isMentioned {
		v.bin.isMentioned = true
		v.addNote(note.Removed, "the job removed or replaced files; note: the old versions are kept for 7 days in %s", v.bin.Dir())
	}
}
