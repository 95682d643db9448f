package inplace

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks/project/gitdir"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// checkNameInGit returns a conflict for an entry in a .git, unless it is repository data in a
// nested repository. The caller of Deliver is expected to have dropped other files already.
func checkNameInGit(e *Entry) error {
	repository, below := gitdir.Split(e.Name)
	switch {
	case repository == "":
		return nil
	case !gitdir.IsNested(repository):
		return conflict("was skipped, because tasks can't change the project's .git; hint: run git locally, or name the results with -out")
	case below == "":
		return conflict("was skipped, because the result lacks the repository's data; hint: if it's a submodule, initialize it locally")
	case e.Mode.Type()&^fs.ModeDir != 0, gitdir.KindOf(below, e.Mode.IsDir()) == gitdir.Other:
		return conflict("was skipped, because only repository data is downloaded into a .git")
	}
	return nil
}

// staysInGit reports whether the local version of a file in a .git should be kept silently. That
// applies to objects, the configuration, and an index that stages the same files as the task's.
func (s *subject) staysInGit() bool {
	_, below := gitdir.Split(s.name)
	if below == "" {
		return false
	}

	switch gitdir.KindOf(below, false) {
	case gitdir.Object, gitdir.Configuration:
		return true
	case gitdir.Index:
		present, _ := s.v.disk.root.ReadFile(s.name)
		arriving, _ := s.v.disk.root.ReadFile(path.Join(s.v.stage, s.Arriving.Name()))
		return gitdir.StagesSame(present, arriving)
	}
	return false
}

// isWholeRepository reports whether name is the .git of a nested repository. If a task removes one,
// it is backed up as a whole, including the files that weren't uploaded.
func isWholeRepository(name string) bool {
	repository, below := gitdir.Split(name)
	return gitdir.IsNested(repository) && below == ""
}

// checkRemovedName returns a conflict if tasks aren't allowed to remove f.
func checkRemovedName(f *filetree.Former) error {
	if isWholeRepository(f.Name) && path.Clean(f.Name) == f.Name {
		return checkName(&Entry{Name: path.Dir(f.Name), Mode: fs.ModeDir})
	}
	return checkName(&Entry{Name: f.Name, Mode: f.Mode})
}

// lonePointerIn returns dir's .git if it is a regular file and the only entry left in dir, and nil
// otherwise. A .git file that points nowhere, as in a copy of a submodule, isn't uploaded, so the
// task can't have removed it.
func (v *delivery) lonePointerIn(dir string) *subject {
	name := dir + "/.git"
	here, _ := v.disk.lookUp(name)
	if here == nil || !here.Mode().IsRegular() {
		return nil
	}
	if gitdir.IsOwn(v.project, name) {
		return nil
	}

	entries := v.disk.namesIn(dir)
	if len(entries) > 1 {
		return nil
	}
	return v.subjectAt(name, here, nil)
}

// ownWorkIn returns a conflict if the local repository has a branch, a tag or a stash that the user
// made and the task didn't see. It checks the repository as a whole, because its references and its
// index belong together and can't be compared one by one.
func (v *delivery) ownWorkIn(repository string) error {
	if err, isKnown := v.ownWork[repository]; isKnown {
		return err
	}

	var found error
	isUnsent := v.arriving[repository+"/config"] // only a new repository returns its config
	for _, top := range []string{"HEAD", "packed-refs", "refs/heads", "refs/tags", "refs/stash"} {
		fs.WalkDir(v.disk.root.FS(), repository+"/"+top, func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return nil
			}

			if v.isUnseenWork(name, isUnsent) {
				found = conflict(fmt.Sprintf("wasn't changed, because the task didn't see your %.200q", name))
			}
			return nil
		})
	}

	v.ownWork[repository] = found
	return found
}

func (v *delivery) isUnseenWork(name string, isUnsent bool) bool {
	f := local.At(v.disk.root, name)
	if f == nil || v.written[name] {
		return false
	}

	isResult := f.Maker(v.ledger) != nil
	if isResult {
		return false
	}

	wasPlaced := func(e Entry) bool { return e.Name == name && !v.isStaged(e) } // by a command that was killed
	if v.arriving[name] && slices.ContainsFunc(v.Entries, wasPlaced) {
		return false
	}
	return isUnsent || f.LastChange().After(v.project.SentAt)
}

// checkWorkInGit returns a conflict if changing name could undo the user's own work in a
// repository. It checks a .git itself, its references and its index (see ownWorkIn).
func (v *delivery) checkWorkInGit(name string) error {
	repository, below := gitdir.Split(name)
	if repository == "" {
		return nil
	}

	if kind := gitdir.KindOf(below, false); below == "" || kind == gitdir.Reference || kind == gitdir.Index {
		return v.ownWorkIn(repository)
	}
	return nil
}

// noteMovedRepository is called after a removed repository was backed up. If the task also returned
// a new repository, it may have renamed the old one, so the note says where its hooks and settings
// are.
func (v *delivery) noteMovedRepository(name string) {
	if slices.ContainsFunc(v.Entries, func(e Entry) bool { return strings.HasSuffix(e.Name, "/.git/config") }) {
		v.addNote(note.Removed, "the hooks, settings, reflogs and stashes of %.200q weren't moved to the new repository; note: they're kept for 7 days in %s", name, v.bin.Dir())
	}
}
