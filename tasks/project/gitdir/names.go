// Package gitdir parses the files in a .git directory without running git, and decides which of
// them may be downloaded from a worker.
//
// Git runs the programs in its configuration and its hooks, and follows pointers to other
// repositories. So only data is downloaded: objects, references, HEAD, the index and the file
// shallow. The receiver writes the configuration itself, using [Config.ForSubmitter].
package gitdir

import (
	"strings"

	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Kind classifies an entry of a .git directory.
type Kind uint8

// The kinds.
const (
	Other     Kind = iota // never downloaded from a worker
	Directory             // a directory of objects or references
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

// KindOf classifies a regular file or directory by its cleaned path relative to .git.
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

// Split splits a path in a project after its first .git element. Both results are empty if there is
// no such element.
func Split(name string) (repository, below string) {
	if repository = project.RepositoryOf(name); repository == "" {
		return "", ""
	}
	return repository, strings.TrimPrefix(name[len(repository):], "/")
}

// PointerTarget parses a .git that is a file of the form "gitdir: PATH", and returns the path.
func PointerTarget(contents string) (target string, isPointer bool) {
	return strings.CutPrefix(strings.TrimSpace(contents), "gitdir: ")
}

// ParsePackedRefs parses the file packed-refs into a map from reference names to object IDs.
func ParsePackedRefs(contents string) map[string]string {
	values := map[string]string{}
	for line := range strings.Lines(contents) {
		if value, name, _ := strings.Cut(strings.TrimRight(line, "\r\n"), " "); strings.HasPrefix(name, "refs/") {
			values[name] = value
		}
	}
	return values
}
