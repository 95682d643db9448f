package stablepath

import (
	"bytes"
	"io"
	"io/fs"
	"maps"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/project/pathuse"
	"github.com/scagent/scagent/tasks/store/filetree"
)

const (
	// maxSearchedParts limits how many search results are remembered.
	maxSearchedParts = 4096

	// searchBytes is how much of a file is searched at a time.
	searchBytes = 256 << 10

	maxNumberDigits = 9
)

// searched remembers the searches of recent parts, for all workers in the process.
var searched struct {
	mu    sync.Mutex
	parts map[[2]string]*partSearch // keyed by the part's hash and the name "project-KEY"
}

// mentions remembers which stable paths occur in the data of files.
var mentions filetree.Memo[pathUse]

// partSearch is the result of searching one part.
type partSearch struct {
	once      sync.Once
	uses      []pathUse
	mentioned int            // the lowest usual number anywhere in the part, or 0
	caches    pathuse.Caches // they may extend into other parts
}

// pathUse is a file or link in which stable paths are in use, unless it turns out to lie in a cache.
type pathUse struct {
	name        string
	usual, side int  // the lowest usual number and the highest side number, or 0
	isFirm      bool // it counts even in a cache
}

// Stored describes the stable paths that a project's files contain. 0 means none.
type Stored struct {
	Used        int    // the usual path that is in use; a build file's wins, and then the lowest
	File        string // where it is in use
	Mentioned   int    // the lowest usual path in any file, such as a log or a program
	HighestSide int    // the highest side path that is in use
}

// Find returns the directories name-N and name-side-N that a project refers to. It searches the packed
// parts and the loose files, because they can't be unpacked until the path has been chosen. It reads
// each part only once, and is safe for concurrent use.
func Find(name string, parts []*tasks.Content, loose []tasks.Input, open func(*tasks.Content) (io.ReadCloser, error)) (found Stored) {
	var uses []pathUse
	caches := pathuse.Caches{}

	include := func(content *tasks.Content, key string, read func(*partSearch, io.Reader)) {
		search := searchOf(content, key)
		search.once.Do(func() {
			// Ignore errors. The attempt holds the content, and will report them when it unpacks it.
			if r, err := open(content); err == nil {
				defer r.Close()
				read(search, r)
			}
		})

		uses = append(uses, search.uses...)
		maps.Copy(caches, search.caches)
		found.Mentioned = lowerNumber(found.Mentioned, search.mentioned)
	}

	for _, part := range parts {
		include(part, name, func(s *partSearch, r io.Reader) { s.read(r, part, name) })
	}
	for _, in := range loose {
		include(&in.Content, name+"/"+in.Name, func(s *partSearch, r io.Reader) { s.readLoose(r, &in, name) })
	}

	for _, use := range uses {
		if use.isFirm || !caches.Contain(use.name) {
			found.add(use)
		}
	}
	return found
}

func (p *Stored) add(use pathUse) {
	p.HighestSide = max(p.HighestSide, use.side)
	if use.usual == 0 {
		return
	}

	isBetter := p.Used == 0 || use.usual < p.Used
	if isBuildFile := pathuse.IsBuildFile(use.name); p.Used > 0 && isBuildFile != pathuse.IsBuildFile(p.File) {
		isBetter = isBuildFile
	}
	if isBetter {
		p.Used = use.usual
		p.File = use.name
	}
}

// read searches the files and link targets of a part. It first streams through each file, and looks
// closer only at the few that contain name.
func (s *partSearch) read(from io.Reader, part *tasks.Content, name string) {
	whole, isFile := from.(io.ReaderAt)
	if !isFile {
		whole = bytes.NewReader(part.Inline)
	}

	s.caches = pathuse.Caches{}
	buffer := make([]byte, pathuse.MaxTextBytes)

	for r := filetree.NewReaderOfSize(from, part.Len()); ; {
		e, _, err := r.Next()
		if err != nil {
			return
		}
		s.caches.Note(e.Name)

		var contents io.ReaderAt
		if e.Mode.IsRegular() && r.DataRanges() == nil {
			contents = io.NewSectionReader(whole, r.Extent().End-e.Size, e.Size)
		}

		anywhere, _ := mentions.Of(r, name, func() (pathUse, error) {
			found := numbersIn(io.MultiReader(strings.NewReader(e.Target), r), name, buffer[:searchBytes])
			_, err := io.Copy(io.Discard, r) // fails if the search has stopped at an error
			return found, err
		})
		s.addEntry(&e, anywhere, contents, name, buffer)
	}
}

// readLoose searches a loose file.
func (s *partSearch) readLoose(from io.Reader, in *tasks.Input, name string) {
	contents, _ := from.(io.ReaderAt)
	if in.Blob == "" {
		contents = bytes.NewReader(in.Inline)
	}

	e := &filetree.Entry{Name: in.Name, Mode: fs.FileMode(in.Mode), Size: in.Len()}
	buffer := make([]byte, pathuse.MaxTextBytes)
	s.addEntry(e, numbersIn(from, name, buffer[:searchBytes]), contents, name, buffer)
}

// addEntry looks closer at a file or link if any stable path occurs anywhere in it. contents has its
// data, or is nil if that can only be read in order.
func (s *partSearch) addEntry(e *filetree.Entry, anywhere pathUse, contents io.ReaderAt, name string, buffer []byte) {
	s.mentioned = lowerNumber(s.mentioned, anywhere.usual)
	if anywhere == (pathUse{}) || project.RepositoryOf(e.Name) != "" {
		return
	}

	use := anywhere
	use.isFirm = true
	if contents != nil {
		use = useIn(pathuse.File{Name: e.Name, Mode: e.Mode, Size: e.Size}, contents, name, buffer)
	}

	use.name = e.Name
	if use.usual+use.side > 0 {
		s.uses = append(s.uses, use)
	}
}

// useIn returns the stable paths that are in use in a file. A usual path makes tasks take turns, so it
// counts only in code. Avoiding a side path costs nothing.
func useIn(f pathuse.File, contents io.ReaderAt, name string, buffer []byte) pathUse {
	f.InCache = true
	use := numbersInText(f.UsedText(contents, buffer), name)
	if use != (pathUse{}) {
		use.isFirm = true
		return use
	}

	f.InCache = false
	use = numbersInText(f.UsedText(contents, buffer), name)
	if !f.IsCode(contents) {
		use.usual = 0
	}
	return use
}

func searchOf(part *tasks.Content, name string) *partSearch {
	if part.Blob == "" { // an inline part is small, so don't cache its result
		return &partSearch{}
	}

	searched.mu.Lock()
	defer searched.mu.Unlock()

	key := [2]string{part.Blob, name}
	if searched.parts[key] == nil {
		if searched.parts == nil || len(searched.parts) >= maxSearchedParts {
			searched.parts = map[[2]string]*partSearch{}
		}
		searched.parts[key] = &partSearch{}
	}
	return searched.parts[key]
}

// lowerNumber returns the lower of two numbers, ignoring a 0, which means "no number".
func lowerNumber(a, b int) int {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// numbersIn returns the numbers of the stable paths anywhere in a stream.
func numbersIn(r io.Reader, name string, buffer []byte) (found pathUse) {
	// Search the end of each piece again with the next piece, because a path may span the boundary.
	overlap := len(name) + len(SideSuffix) + len("-") + maxNumberDigits

	for kept := 0; ; kept = copy(buffer, buffer[len(buffer)-overlap:]) {
		n, err := io.ReadFull(r, buffer[kept:])

		piece := buffer[:kept+n]
		if err == nil { // the next piece has the rest of a final number
			piece = bytes.TrimRight(piece, "0123456789")
		}

		inPiece := numbersInText(piece, name)
		found.usual = lowerNumber(found.usual, inPiece.usual)
		found.side = max(found.side, inPiece.side)
		if err != nil {
			return found
		}
	}
}

// numbersInText returns the numbers of the stable paths in text.
func numbersInText(text []byte, name string) (found pathUse) {
	for prefix := []byte(name); ; {
		var hasName bool
		if _, text, hasName = bytes.Cut(text, prefix); !hasName {
			return found
		}

		if afterSide, isSide := bytes.CutPrefix(text, []byte(SideSuffix)); isSide {
			found.side = max(found.side, numberAfterHyphen(afterSide))
		} else {
			found.usual = lowerNumber(found.usual, numberAfterHyphen(text))
		}
	}
}

// numberAfterHyphen returns N if text begins with "-N", and otherwise 0.
func numberAfterHyphen(text []byte) (n int) {
	digits, hasHyphen := bytes.CutPrefix(text, []byte("-"))
	if !hasHyphen {
		return 0
	}

	for _, c := range digits[:min(len(digits), maxNumberDigits)] {
		if c < '0' || c > '9' {
			break
		}
		n = 10*n + int(c-'0')
	}
	return n
}
