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
	"github.com/scagent/scagent/tasks/store/tree"
)

// checkNameInGit returns a conflict for all of a .git but the data of a nested one. The caller of Deliver has dropped the rest.
func checkNameInGit(e *Entry) error {
	repository, below := gitdir.Split(e.Name)
	switch {
	case repository == "":
		return nil
	case !gitdir.IsNested(repository):
		return conflict("was skipped, because tasks can't change the project's .git; hint: run git locally, or name the results with -out")
	case below == "":
		return conflict("was skipped; note: new repositories are downloaded only if the agent, keepers and worker run release 9 or later; hint: if it's a submodule, initialize it locally")
	case e.Mode.Type()&^fs.ModeDir != 0, gitdir.KindOf(below, e.Mode.IsDir()) == gitdir.Other:
		return conflict("was skipped, because only repository data is downloaded into a .git")
	}
	return nil
}

// staysInGit answers decide.StaysInGit.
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

// isWholeRepository reports whether a name is that of a nested .git, which is saved with all that was not sent.
func isWholeRepository(name string) bool {
	repository, below := gitdir.Split(name)
	return gitdir.IsNested(repository) && below == ""
}

// checkRemovedName is checkName for a removal.
func checkRemovedName(f *tree.Former) error {
	if isWholeRepository(f.Name) && path.Clean(f.Name) == f.Name {
		return checkName(&Entry{Name: path.Dir(f.Name), Mode: fs.ModeDir})
	}
	return checkName(&Entry{Name: f.Name, Mode: f.Mode})
}

// lonePointerIn returns the .git of a directory if that is a file and its only entry, or else nil. One that leads nowhere, as
// in the copy of a submodule, is not sent.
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

// ownWorkIn returns a conflict if a repository has a branch, a tag or a stash of the user that the task has not seen. Its
// references and its index belong together, so the files cannot be compared one by one.
func (v *delivery) ownWorkIn(repository string) error {
	if err, isKnown := v.ownWork[repository]; isKnown {
		return err
	}

	var found error
	isUnsent := v.arriving[repository+"/config"] // only a new repository returns that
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

	wasPlaced := func(e Entry) bool { return e.Name == name && !v.isStaged(e) } // before a kill
	if v.arriving[name] && slices.ContainsFunc(v.Entries, wasPlaced) {
		return false
	}
	return isUnsent || f.LastChange().After(v.project.SentAt)
}

// checkWorkInGit is ownWorkIn for the entries that can undo such work.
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

// noteMovedRepository is called for a saved repository. If a new one has arrived, the task may have renamed it.
func (v *delivery) noteMovedRepository(name string) {
	if slices.ContainsFunc(v.Entries, func(e Entry) bool { return strings.HasSuffix(e.Name, "/.git/config") }) {
		v.addNote(note.Removed, "the hooks, settings, reflogs and stashes of %.200q weren't moved to the new repository; note: they're kept for 7 days in %s", name, v.bin.Dir())
	}
}
