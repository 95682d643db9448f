package workdir

import (
	"bytes"
	"context"
	"io"
	"path"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// maxSearchedParts limits how many search results pathNumbers remembers.
const maxSearchedParts = 4096

// pathNumbers finds out which stable path (project-KEY-N) is stored in a project's files. It
// searches the packed parts, because the files can't be unpacked until the path has been chosen,
// and it reads each part only once. The zero value is ready to use, and safe for concurrent use.
type pathNumbers struct {
	mu    sync.Mutex
	parts map[[2]string]*partSearch // keyed by the part's hash and the name "project-KEY"
}

type partSearch struct {
	once  sync.Once
	found storedPath
}

// storedPath is a stable path that a file of the project contains. The zero value means none.
type storedPath struct {
	number    int    // the N in project-KEY-N
	buildFile string // the name of that file if it is a build file, see project.IsBuildFile
}

// or returns the more important of two paths. A path in a build file wins, and then the lower number.
func (p storedPath) or(other storedPath) storedPath {
	switch {
	case other.number == 0:
		return p
	case p.number == 0:
		return other
	case p.buildFile == "" && other.buildFile != "":
		return other
	case p.buildFile != "" && other.buildFile == "":
		return p
	case other.number < p.number:
		return other
	}
	return p
}

// find returns the directory name-N that the project of an attempt refers to.
func (ps *pathNumbers) find(ctx context.Context, a *tasks.Attempt, name string) (found storedPath) {
	for _, part := range partsOf(a.Task) {
		search := ps.searchOf(part, name)
		search.once.Do(func() {
			// Ignore errors. The attempt holds the part, and will report them when it unpacks it.
			if r, err := openContent(context.WithoutCancel(ctx), a, part, projectContents); err == nil {
				defer r.Close()
				search.found = searchPart(filetree.NewReaderOfSize(r, part.Len()), []byte(name+"-"))
			}
		})
		found = found.or(search.found)
	}
	return found
}

// searchPart looks for a prefix followed by a number in the files and link targets of a part.
func searchPart(r *filetree.Reader, prefix []byte) (found storedPath) {
	buffer := make([]byte, searchBytes)
	for {
		e, _, err := r.Next()
		if err != nil {
			return found
		}

		var content io.Reader = r
		if e.Target != "" {
			content = strings.NewReader(e.Target)
		}

		stored := storedPath{number: lowestNumberAfter(content, prefix, buffer)}
		if project.IsBuildFile(path.Base(e.Name)) {
			stored.buildFile = e.Name
		}
		found = found.or(stored)
	}
}

func (ps *pathNumbers) searchOf(part *tasks.Content, name string) *partSearch {
	if part.Blob == "" { // an inline part is small, so don't cache its result
		return &partSearch{}
	}

	ps.mu.Lock()
	defer ps.mu.Unlock()

	key := [2]string{part.Blob, name}
	if ps.parts[key] == nil {
		if ps.parts == nil || len(ps.parts) >= maxSearchedParts {
			ps.parts = map[[2]string]*partSearch{}
		}
		ps.parts[key] = &partSearch{}
	}
	return ps.parts[key]
}

// lowerNumber returns the lower of two numbers, ignoring a 0, which means "no number".
func lowerNumber(a, b int) int {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// lowestNumberAfter returns the lowest number that follows a prefix anywhere in a stream, or 0.
func lowestNumberAfter(r io.Reader, prefix, buffer []byte) (lowest int) {
	const maxDigits = 5

	// Search the end of each piece again with the next piece, because a path may span the boundary.
	overlap := len(prefix) + maxDigits

	for kept := 0; ; kept = copy(buffer, buffer[len(buffer)-overlap:]) {
		n, err := io.ReadFull(r, buffer[kept:])
		piece := buffer[:kept+n]

		for {
			_, after, found := bytes.Cut(piece, prefix)
			if !found || len(after) < maxDigits && err == nil {
				break
			}
			lowest = lowerNumber(lowest, leadingNumber(after[:min(len(after), maxDigits)]))
			piece = after
		}

		if err != nil {
			return lowest
		}
	}
}

func leadingNumber(text []byte) (n int) {
	for _, c := range text {
		if c < '0' || c > '9' {
			break
		}
		n = 10*n + int(c-'0')
	}
	return n
}
