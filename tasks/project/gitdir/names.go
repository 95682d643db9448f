// Package gitdir reads the files of a .git, and says which of them may come back from a worker. It runs no git, and is not
// part of the stable API.
//
// Git runs the programs that its configuration and its hooks name, and follows pointers to other repositories. So only data
// comes back: objects, references, HEAD, the index and shallow. The receiver writes the configuration, see [Config.ForSubmitter].
package gitdir

import (
	"strings"

	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Kind is the meaning of an entry of a .git.
type Kind uint8

// The kinds.
const (
	Other     Kind = iota // it never comes back
	Directory             // of objects or references
	Object                // its name follows from its contents, so it is never replaced or removed
	Reference             // also HEAD, packed-refs and shallow
	Index
	Configuration
)

var (
	objectDir  = text.MustCompile(`^objects(/pack|/info|/[0-9a-f]{2})?$`)
	objectFile = text.MustCompile(`^(objects/[0-9a-f]{2}/[0-9a-f]+|objects/pack/\w[\w-]*\.(pack|idx|rev|mtimes)|sharedindex\.[0-9a-f]+)$`)
	tableFile  = text.MustCompile(`^reftable/(tables\.list|\w[\w-]*\.(ref|log))$`)
)

// KindOf returns the kind of a regular file or directory, by its clean name below .git.
func KindOf(name string, isDir bool) Kind {
	if isDir {
		if name == "refs" || name == "reftable" || isReference(name) || objectDir.MatchString(name) {
			return Directory
		}
		return Other
	}

	switch {
	case name == "config":
		return Configuration
	case name == "index":
		return Index
	case objectFile.MatchString(name):
		return Object
	case name == "HEAD", name == "packed-refs", name == "shallow", isReference(name), tableFile.MatchString(name):
		return Reference
	}
	return Other
}

func isReference(name string) bool {
	isForbidden := strings.Contains(name, "/.") || strings.HasSuffix(name, ".lock") || project.RepositoryOf(name) != ""
	return strings.HasPrefix(name, "refs/") && !isForbidden
}

// Split divides a name of a project after its first .git. Both results are empty if it has none.
func Split(name string) (repository, below string) {
	if repository = project.RepositoryOf(name); repository == "" {
		return "", ""
	}
	return repository, strings.TrimPrefix(name[len(repository):], "/")
}

// PointerTarget returns the path in a .git that is a file.
func PointerTarget(contents string) (target string, isPointer bool) {
	return strings.CutPrefix(strings.TrimSpace(contents), "gitdir: ")
}

// ParsePackedRefs returns the values in the file packed-refs, by the names of their references.
func ParsePackedRefs(contents string) map[string]string {
	values := map[string]string{}
	for line := range strings.Lines(contents) {
		if value, name, _ := strings.Cut(strings.TrimRight(line, "\r\n"), " "); strings.HasPrefix(name, "refs/") {
			values[name] = value
		}
	}
	return values
}
