package workdir

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// dropLinksIntoHome fails a task that returns a symbolic link in place of files that stay behind in
// its home, as "cp -r ~/.cache/pip saved" does.
//
// A link to something inside a persistent cache is returned, because it works in the next task, and
// tools such as Bazel leave one in every project. So is a virtualenv's link to its Python, which the
// submitter checks.
func (p *projectCollector) dropLinksIntoHome() {
	l := p.dir.caches
	if l == nil {
		return
	}

	p.items = slices.DeleteFunc(p.items, func(it item) bool {
		if it.mode.Type() != fs.ModeSymlink || !path.IsAbs(it.target) || p.isOfVirtualenv(it.name) {
			return false
		}
		if !l.IsCacheLink(it.target) && !p.endsWithTask(it.target) {
			return false
		}

		p.lose("%q is a symbolic link into the task's home directory, which stays on the worker; "+
			"hint: copy the files instead, for example with cp -RL", phrase.Shorten(it.name, 80))
		return true
	})
}

func (p *projectCollector) isOfVirtualenv(name string) bool {
	dir := project.VirtualenvOf(name)
	if dir == "" {
		return false
	}

	_, err := p.root.Lstat(path.Join(dir, project.VirtualenvSettings))
	return err == nil
}

// endsWithTask reports whether an absolute path exists in HOME, outside the caches. With a setup it
// returns false, because the next task gets the setup's files again.
func (p *projectCollector) endsWithTask(at string) bool {
	name, isInHome := strings.CutPrefix(at, p.dir.Home()+"/")
	return isInHome && p.a.Task.Setup == nil && p.dir.caches.IsInHome(name)
}
