package delivery

import (
	"fmt"
	"path"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks/syntax/filename"
)

// localSystem is the system whose rules apply to the names of results. Only tests change it.
var localSystem = runtime.GOOS

// localNames gives each result a distinct, valid path on a system that ignores case, or forbids
// some names that the worker allows. On other systems it leaves paths unchanged and stores nothing.
// Paths are slash-separated. The zero value is ready to use.
type localNames struct {
	given  map[string]string    // maps each wanted path to its local path
	owners map[string]nameOwner // keyed by fold of the local path
	notes  []note.Note          // about the names changed since the last takeNotes
}

// nameOwner identifies the result that was assigned a local path.
type nameOwner struct {
	wanted string
	isDir  bool
}

// fold normalizes a path so that all spellings that refer to the same file compare equal.
func fold(name string) string {
	if localSystem == "darwin" { // its file systems also ignore how an accent is encoded
		name = norm.NFC.String(name)
	}
	return strings.ToUpper(name)
}

// local returns the path to use for a result whose intended path is wanted, which must be clean.
// Colliding files are numbered. Colliding directories are merged, because that loses no file.
func (n *localNames) local(wanted string, isDir bool) string {
	dir, element := path.Split(wanted)
	isNameless := element == "" || element == "." || element == ".."
	if isNameless || !filename.IgnoresCase(localSystem) {
		return wanted
	}
	if local, ok := n.given[wanted]; ok {
		return local
	}
	if n.given == nil {
		n.given = map[string]string{}
		n.owners = map[string]nameOwner{}
	}

	parent := n.local(path.Clean(dir), true)
	allowed := filename.Substitute(localSystem, element)
	local := path.Join(parent, allowed)
	why := ""
	if allowed != element {
		why = "this system doesn't allow the original name"
	}

	for number := 2; ; number++ {
		owner, taken := n.owners[fold(local)]
		if !taken {
			n.owners[fold(local)] = nameOwner{wanted, isDir}
			break
		}
		if owner.isDir && isDir {
			break
		}

		why = fmt.Sprintf("this system can't tell its name from %.200q", owner.wanted)
		local = path.Join(parent, numbered(allowed, number))
	}

	n.given[wanted] = local
	if why != "" {
		n.notes = append(n.notes, note.New(note.Renamed, "saved %.200q as %s, because %s", wanted, filepath.FromSlash(local), why))
	}
	return local
}

// numbered inserts a number before a name's extension, as in a.scagent-2.txt. The user's own files
// don't have such names.
func numbered(name string, number int) string {
	extension := path.Ext(name)
	return fmt.Sprintf("%s.scagent-%d%s", strings.TrimSuffix(name, extension), number, extension)
}

// inDir returns the local path for the result called name in dir. name is slash-separated and
// relative, while dir and the returned path use this system's format.
func (n *localNames) inDir(dir, name string, isDir bool) string {
	if name == "" && !filename.IgnoresCase(localSystem) {
		return dir
	}

	volume := filepath.VolumeName(dir)
	wanted := path.Join(filepath.ToSlash(dir[len(volume):]), name)
	return volume + filepath.FromSlash(n.local(wanted, isDir))
}

// takeNotes returns a note for each name that has changed since the last call.
func (n *localNames) takeNotes() []note.Note {
	notes := n.notes
	n.notes = nil
	return notes
}
