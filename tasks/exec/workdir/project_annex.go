package workdir

import (
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// dropAnnexedFiles fails a task that has moved a file into the store of git-annex, as "git annex add"
// does. The store isn't returned, so the submitter would get only a dangling link.
func (p *projectCollector) dropAnnexedFiles() {
	p.items = slices.DeleteFunc(p.items, func(it item) bool {
		if it.mode.Type() != fs.ModeSymlink || !strings.Contains("/"+it.target, "/.git/annex/objects/") {
			return false
		}
		if _, err := p.root.Lstat(path.Join(path.Dir(it.name), it.target)); err != nil { // git has only checked out the link
			return false
		}

		p.lose("the task has moved %q into the store of git-annex, which stays on the worker; "+
			"hint: run git annex in your own directory instead", phrase.Shorten(it.name, 80))
		return true
	})
}
