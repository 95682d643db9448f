package workdir

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/store/tree"
)

// discard remembers the first file that a call of an executor has made in vain.
func (r *Resident) discard(inBase string) {
	if r.discarded != "" || r.call == nil || opaque.ModeOf(r.call) == "" {
		return
	}

	name, err := filepath.Rel(r.dir.sub(), inBase)
	name = filepath.ToSlash(name)
	if isHidden := strings.Contains("/"+name, "/."); err != nil || isHidden {
		return
	}

	left := maxListedEntries
	visit := func(name string, e fs.DirEntry, err error) error {
		selects := func(pattern string) bool { return tree.Selects(pattern, name) }

		switch left--; {
		case err != nil || left < 0:
			return fs.SkipAll
		case isByproduct(e.Name()) && e.IsDir():
			return fs.SkipDir
		case isByproduct(e.Name()), e.IsDir(), IsOwnInput(r.call.Callee, name), slices.ContainsFunc(r.call.AllOutputs(), selects):
			return nil
		}

		r.discarded = name
		return fs.SkipAll
	}

	asUser(r.spec.User, func() error { return fs.WalkDir(r.work.FS(), name, visit) }) // an error costs only the warning
}

// NoteDiscarded follows Reset. It names that file in a successful outcome.
func (r *Resident) NoteDiscarded(out *tasks.Outcome) {
	if r.discarded != "" && out.Code == tasks.OK {
		cause := out.Cause.OrZero()
		cause.DiscardedFile = r.discarded
		out.Cause = &cause
	}

	r.call = nil
	r.discarded = ""
}
