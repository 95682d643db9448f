package workdir

import (
	"io/fs"
	"os"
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
	if err != nil {
		return
	}

	isWanted := func(name string) bool {
		selects := func(pattern string) bool { return tree.Selects(pattern, name) }
		return IsOwnInput(r.call.Callee, name) || slices.ContainsFunc(r.call.AllOutputs(), selects)
	}
	r.discarded = r.firstFile(r.work, name, isWanted)
}

// discardFromHome is discard for a call in a project, whose other files return.
func (r *Resident) discardFromHome(home *os.Root, name string) {
	if r.discarded != "" || r.call == nil {
		return
	}

	// The links of the lasting caches are no results.
	if info, err := home.Lstat(name); err != nil || info.Mode().Type() == fs.ModeSymlink {
		return
	}

	if file := r.firstFile(home, name, func(string) bool { return false }); file != "" {
		r.discarded = "~/" + file
	}
}

// firstFile returns the first file at or below a name that is neither hidden nor skipped, or "".
func (r *Resident) firstFile(root *os.Root, name string, skips func(name string) bool) (found string) {
	name = filepath.ToSlash(name)
	if isHidden := strings.Contains("/"+name, "/."); isHidden {
		return ""
	}

	left := maxListedEntries
	visit := func(name string, e fs.DirEntry, err error) error {
		switch left--; {
		case err != nil || left < 0:
			return fs.SkipAll
		case isByproduct(e.Name()) && e.IsDir():
			return fs.SkipDir
		case isByproduct(e.Name()), e.IsDir(), skips(name):
			return nil
		}

		found = name
		return fs.SkipAll
	}

	asUser(r.spec.User, func() error { return fs.WalkDir(root.FS(), name, visit) }) // an error costs only the warning
	return found
}

// NoteDiscarded follows Reset. It names that file in a successful outcome.
func (r *Resident) NoteDiscarded(out *tasks.Outcome) {
	switch {
	case r.discarded == "" || out.Code != tasks.OK:
	case r.project != nil:
		noteStray(out, r.call, r.discarded)
	default:
		cause := out.Cause.OrZero()
		cause.DiscardedFile = r.discarded
		out.Cause = &cause
	}

	r.call = nil
	r.discarded = ""
}
