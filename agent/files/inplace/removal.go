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
	"github.com/scagent/scagent/tasks/store/tree"
)

// removals returns the sent entries that are still to be removed, each directory after its entries.
func (v *delivery) removals() (list []*tree.Former) {
	if v.IsPartial || v.HasFailed || v.disk.has(path.Join(v.stage, markerName)) {
		return nil
	}

	for _, f := range v.Formers {
		if f.Removed {
			list = append(list, f)
		}
	}
	slices.SortFunc(list, func(a, b *tree.Former) int { return strings.Compare(b.Name, a.Name) })
	return list
}

// freedNames returns the folded names of removals.
func freedNames(removals []*tree.Former) map[string]bool {
	freed := map[string]bool{}
	for _, f := range removals {
		freed[fold(f.Name)] = true
	}
	return freed
}

// removeAll removes the entries, or none of them if the delivery has a problem. reusesNames says that others take their names.
func (v *delivery) removeAll(removals []*tree.Former, reusesNames bool) error {
	var present []*tree.Former
	for _, f := range removals {
		if isPresent, err := v.checkRemoval(f); err != nil {
			v.addProblem(f.Name, err)
		} else if isPresent {
			present = append(present, f)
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

// checkRemoval returns a conflict if an entry is no longer what was sent. Another task may have made the same change.
func (v *delivery) checkRemoval(f *tree.Former) (isPresent bool, _ error) {
	if err := checkName(&Entry{Name: f.Name, Mode: f.Mode}); err != nil {
		return false, err
	}

	here, err := v.disk.lookUp(f.Name)
	var blocked *blockedError
	switch {
	case errors.As(err, &blocked) && (blocked.why == otherSpelling || v.arriving[blocked.name]):
		return false, nil
	case here == nil:
		return false, err
	case f.Mode.IsDir():
		return here.IsDir(), nil
	case here.IsDir() && v.arriving[f.Name]:
		return false, nil
	}

	d := decide.Decision{Action: decide.Conflict, Reason: decide.Edited}
	if !here.IsDir() {
		d = decide.Removal(v.subjectAt(f.Name, here, nil).holds)
	}

	if d.Action == decide.Conflict {
		return false, fmt.Errorf("%w, and the task has removed it", conflict(d.Reason))
	}
	return true, nil
}

func (v *delivery) remove(present []*tree.Former) {
	var stayed tree.NameList
	for _, f := range present {
		if f.Mode.IsDir() {
			if err := v.disk.removeDir(f.Name); err != nil {
				stayed.Add(f.Name)
			}
			continue
		}

		if err := v.save(f.Name); err != nil {
			v.addProblem(f.Name, err)
			return
		}
		v.report.Removed++
	}

	if stayed.Count > 0 {
		v.addNote(note.Kept, "the task has removed directories that stay here, because they have files that were not sent: %s", stayed)
	}
}

func (v *delivery) save(name string) error {
	defer AfterStep()

	if err := v.disk.openDir(path.Dir(name)); err != nil {
		return err
	}

	isFirst := !v.bin.IsUsed()
	if err := v.bin.Take(filepath.Join(v.top, name), filepath.FromSlash(name)); err != nil {
		return fmt.Errorf("keep it in the cache: %w", err)
	}
	if isFirst {
		v.addNote(note.Removed, "the job has removed or replaced files; the old ones stay for 7 days in %s", v.bin.Dir())
	}

	v.hasChanged = true
	v.disk.forget(name)
	return nil
}
