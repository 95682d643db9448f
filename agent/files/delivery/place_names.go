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

// localNames gives each result a path of its own on a system that allows fewer names than the worker's, or that
// ignores case. Paths are slash-separated. On other systems it changes and stores nothing. The zero value is ready.
type localNames struct {
	given  map[string]string    // the local path, by the wanted one
	owners map[string]nameOwner // by the folded local path
	notes  []note.Note          // on the names that have changed since takeNotes
}

// nameOwner is the result that has a local path.
type nameOwner struct {
	wanted string
	isDir  bool
}

// fold returns the same text for all spellings of a path that are one file.
func fold(name string) string {
	if localSystem == "darwin" { // its file systems also ignore how an accent is encoded
		name = norm.NFC.String(name)
	}
	return strings.ToUpper(name)
}

// local returns the path for a result that wants a clean path. Directories whose names collide become one, because
// that loses no file.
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

// numbered returns a name with a number before its extension. The user has no file with such a name.
func numbered(name string, number int) string {
	extension := path.Ext(name)
	return fmt.Sprintf("%s.scagent-%d%s", strings.TrimSuffix(name, extension), number, extension)
}

// inDir returns the path of this system for a result. dir is a path of this system, and name is relative to it.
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
