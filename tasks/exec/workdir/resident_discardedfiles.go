package workdir

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// discard remembers the first file that an executor's call has written but that won't be returned,
// for NoteDiscarded. inBase is the changed entry's name relative to Dir.Base.
func (r *Resident) discard(inBase string) {
	if r.discarded != "" || r.call == nil || opaque.ModeOf(r.call) == "" {
		return
	}

	name, err := filepath.Rel(r.dir.sub(), inBase)
	if err != nil {
		return
	}

	isWanted := func(name string) bool {
		selects := func(pattern string) bool { return filetree.Selects(pattern, name) }
		return IsOwnInput(r.call.Callee, name) || slices.ContainsFunc(r.call.AllOutputs(), selects)
	}
	r.discarded = r.firstFile(r.work, name, isWanted)
}

// discardFromHome remembers the first file that a call has written in HOME, outside its project,
// for NoteDiscarded. Files inside the project are returned, so they need no warning.
func (r *Resident) discardFromHome(home *os.Root, name string) {
	if r.discarded != "" || r.call == nil {
		return
	}

	// Links to the persistent caches aren't results.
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

	process.AsUser(r.spec.User, func() error { return fs.WalkDir(root.FS(), name, visit) }) // an error only means that there is no warning
	return found
}

// NoteDiscarded records in a successful outcome the first file that the call wrote but that won't
// be returned. Call it after Reset.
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
