package inplace

import (
	"io/fs"
	"path"

	"github.com/scagent/scagent/agent/files/delivery/decide"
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
		return conflict("is left out, because no task writes into the .git of a project; run git here, or name the results with -out")
	case below == "":
		return conflict("is left out: initialize a submodule here; other repositories return only if the agent and the worker have release 9")
	case e.Mode.Type()&^fs.ModeDir != 0, gitdir.KindOf(below, e.Mode.IsDir()) == gitdir.Other:
		return conflict("is left out, because only data returns into a .git")
	}
	return nil
}

// holdsInGit answers the facts about files of repositories.
func holdsInGit(fact decide.Fact, name string) bool {
	_, below := gitdir.Split(name)
	if below == "" {
		return false
	}

	kind := gitdir.KindOf(below, false)
	if fact == decide.IsGitIndex {
		return kind == gitdir.Index
	}
	return kind == gitdir.Object || kind == gitdir.Configuration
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
	if here == nil || !here.Mode().IsRegular() || gitdir.IsOwn(v.project, name) || len(v.disk.namesIn(dir)) > 1 {
		return nil
	}
	return v.subjectAt(name, here, nil)
}
