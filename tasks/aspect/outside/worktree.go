package outside

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// workTree is the git work tree of which a project is a subdirectory.
type workTree struct {
	Sub string   `json:"sub"` // the project's path in it
	Git Identity `json:"git"` // of its .git
}

// SetWorkTree records that t's project lies in the git work tree at dir, or in none if dir is "".
func SetWorkTree(t *tasks.Task, dir string) {
	var list []workTree
	if git, err := Identify(filepath.Join(dir, ".git")); dir != "" && err == nil {
		sub, _ := filepath.Rel(dir, filepath.FromSlash(t.Project.Path)) // both are absolute
		list = append(list, workTree{Sub: filepath.ToSlash(sub), Git: git})
	}
	setList(t, taskmeta.WorkTree, list)
}

// CopyWorkTree gives a task that stands in for another, such as its setup, the same work tree.
func CopyWorkTree(to, from *tasks.Task) {
	to.Notes = to.Notes.WithOrWithout(taskmeta.WorkTree, from.Notes[taskmeta.WorkTree])
}

// ForeignWorkTrees returns the paths at which t would expect the submitter's work tree, unless this
// host has that very directory there.
func ForeignWorkTrees(t *tasks.Task) (dirs []string) {
	for _, tree := range listOf[workTree](t, taskmeta.WorkTree) {
		for _, top := range t.Project.Paths() {
			if dir, ok := strings.CutSuffix(top, "/"+tree.Sub); ok && dir != "" && !tree.isAt(dir) {
				dirs = append(dirs, dir)
			}
		}
	}
	return dirs
}

// isAt accepts a later change, because even git status modifies .git. A clone of the submitter's disk
// has the same inodes, but an earlier change.
func (w workTree) isAt(dir string) bool {
	git := filepath.Join(dir, ".git")
	if f, err := os.Open(git + "/."); err == nil { // this makes NFS refresh the attributes
		f.Close()
	}

	here, err := Identify(git)
	return err == nil && here.Inode == w.Git.Inode && here.ParentInode == w.Git.ParentInode && here.Changed >= w.Git.Changed
}

// LeaveToWorker records that everything around t's project means the worker's own files.
func LeaveToWorker(t *tasks.Task) { t.Notes = t.Notes.WithOrWithout(taskmeta.OutsideIsWorkers, "1") }

func isLeftToWorker(t *tasks.Task) bool { return t.Notes[taskmeta.OutsideIsWorkers] != "" }
