package projectdir

import (
	"bytes"
	"encoding/binary"
	"hash/fnv"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/scagent/scagent/agent/files/dirsend"
	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/project/pathuse"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// FindStoredPath returns the name of an uploaded file or link in which the project's absolute path
// is in use (see package pathuse), or "" if there is none. It prefers a build file, such as
// build/CMakeCache.txt, because that tells the user most. It skips files that it can't read.
//
// isBuiltOnWorker reports that the name isn't a build file's, while some build file contains the path
// that a worker without mounts has given the project.
func (l *Listing) FindStoredPath() (name string, isBuiltOnWorker bool) {
	s := l.newPathSearch()
	defer s.save()

	var buildFiles, others []*entry
	for i := range l.entries {
		switch e := &l.entries[i]; {
		case !s.mayUsePath(e):
		case pathuse.IsBuildFile(e.name):
			buildFiles = append(buildFiles, e)
		default:
			others = append(others, e)
		}
	}

	if name = s.firstAmong(buildFiles); name != "" {
		return name, false
	}
	name = s.firstAmong(others)
	return name, name != "" && s.sawWorkerPath
}

// workerPath matches the usual path of a project on a worker that cannot mount (see package workdir).
var workerPath = text.MustCompile(`/project-[0-9a-f]{12}-[0-9]+/task/`)

// pathSearch is the state of FindStoredPath. So that each version of a file is read only once, it
// keeps a record of the versions that don't use the path.
type pathSearch struct {
	listing *Listing
	paths   [][]byte
	trusted changes.Devices
	caches  pathuse.Caches

	sawWorkerPath bool // in a build file

	record         string
	earlier, added []uint64 // see versionOf; earlier is sorted
}

func (l *Listing) newPathSearch() *pathSearch {
	s := &pathSearch{listing: l, trusted: changes.Devices{}, caches: pathuse.Caches{}, record: filepath.Join(RecordDir(l.top), "without-path")}
	for _, top := range l.Project.Paths() {
		native := filepath.FromSlash(top)
		for _, spelling := range slices.Compact([]string{top, native, strings.ReplaceAll(native, `\`, `\\`)}) {
			s.paths = append(s.paths, []byte(spelling))
		}
	}

	for i := range l.entries {
		s.caches.Note(l.entries[i].name)
	}

	var packed []byte
	sums.Load(s.record, &packed)
	s.earlier = make([]uint64, len(packed)/8)
	binary.Decode(packed, binary.LittleEndian, s.earlier) // the length fits
	return s
}

// mayUsePath reports whether an entry has to be searched.
func (s *pathSearch) mayUsePath(e *entry) bool {
	if e.mode&fs.ModeSymlink != 0 {
		return project.RepositoryOf(e.name) == ""
	}
	return e.mode.IsRegular() && !s.wasSearched(e) && s.fileOf(e).Matters()
}

// finding is the result of searching one entry.
type finding uint8

const (
	unread finding = iota
	hasNoPath
	hasPath
	hasWorkerPath
)

// searchedAtOnce is how many entries are searched in parallel before the findings are looked at.
const searchedAtOnce = 256

// firstAmong returns the name of the first entry that uses the path, or "".
func (s *pathSearch) firstAmong(entries []*entry) string {
	for batch := range slices.Chunk(entries, searchedAtOnce) {
		for i, found := range s.searchAll(batch) {
			e := batch[i]
			switch {
			case found == hasPath:
				return e.name
			case found == hasWorkerPath:
				s.sawWorkerPath = true
			case found == hasNoPath && s.showsWrites(e):
				s.added = append(s.added, s.versionOf(e))
			}
		}
	}
	return ""
}

func (s *pathSearch) showsWrites(e *entry) bool {
	return e.content != nil || dirsend.ShowsWrites(e.stamp, s.listing.sourceOf(e), s.listing.Project.SentAt, s.trusted)
}

// textBuffers are the buffers of pathSearch.search.
var textBuffers = sync.Pool{New: func() any { return new([pathuse.MaxTextBytes]byte) }}

func (s *pathSearch) searchAll(entries []*entry) []finding {
	findings := make([]finding, len(entries))
	readers := min(runtime.GOMAXPROCS(0), len(entries))

	var reading sync.WaitGroup
	for first := range readers {
		reading.Go(func() {
			for i := first; i < len(entries); i += readers {
				findings[i] = s.search(entries[i])
			}
		})
	}
	reading.Wait()
	return findings
}

// search may be called concurrently.
func (s *pathSearch) search(e *entry) finding {
	if e.mode&fs.ModeSymlink != 0 {
		if s.isIn([]byte(e.target)) {
			return hasPath
		}
		return unread
	}

	f, err := os.OpenFile(s.listing.sourceOf(e), os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced the file
	if err != nil {
		return unread
	}
	defer f.Close()

	buffer := textBuffers.Get().(*[pathuse.MaxTextBytes]byte)
	defer textBuffers.Put(buffer)

	switch used := s.fileOf(e).UsedText(f, buffer[:]); {
	case s.isIn(used):
		return hasPath
	case pathuse.IsBuildFile(e.name) && workerPath().Match(used):
		return hasWorkerPath
	}
	return hasNoPath
}

func (s *pathSearch) fileOf(e *entry) pathuse.File {
	return pathuse.File{Name: e.name, Mode: e.mode, Size: e.stamp.Size, InCache: s.caches.Contain(e.name)}
}

func (s *pathSearch) isIn(contents []byte) bool {
	return slices.ContainsFunc(s.paths, func(top []byte) bool { return hasWholePath(contents, top) })
}

func (s *pathSearch) wasSearched(e *entry) bool {
	_, found := slices.BinarySearch(s.earlier, s.versionOf(e))
	return found
}

// versionOf returns a hash of everything on which the result for a file depends.
func (s *pathSearch) versionOf(e *entry) uint64 {
	var space [256]byte
	record := append(space[:0], e.name...)
	record = append(record, s.listing.Project.Alias...)
	for _, n := range []int64{int64(e.mode), e.stamp.Size, e.stamp.Modified, e.stamp.Changed, int64(e.stamp.Inode)} {
		record = binary.LittleEndian.AppendUint64(record, uint64(n))
	}
	if s.caches.Contain(e.name) {
		record = append(record, 1)
	}

	sum := fnv.New64a()
	sum.Write(record)
	return sum.Sum64()
}

// save adds the files that were read to the record, and drops the versions that no longer exist.
func (s *pathSearch) save() {
	if len(s.added) == 0 {
		return
	}

	versions := s.added
	for i := range s.listing.entries {
		if e := &s.listing.entries[i]; s.wasSearched(e) {
			versions = append(versions, s.versionOf(e))
		}
	}
	slices.Sort(versions)

	packed, _ := binary.Append(nil, binary.LittleEndian, versions) // it accepts any slice of integers
	sums.Store(s.record, packed)
}

// hasWholePath reports whether text contains dir or a path below it. For the project /app, neither
// /application nor /srv/app counts, but -I/app/include does.
func hasWholePath(text, dir []byte) bool {
	for offset := 0; ; {
		i := bytes.Index(text[offset:], dir)
		if i < 0 {
			return false
		}

		begin := offset + i
		offset = begin + len(dir)

		before := bytes.TrimRightFunc(text[:begin], isInName)
		isBelowOther := bytes.HasSuffix(before, []byte("/")) && len(before) < begin
		goesOn := offset < len(text) && isInName(rune(text[offset]))
		if !isBelowOther && !goesOn {
			return true
		}
	}
}

// isInName reports whether a character is common in file names.
func isInName(r rune) bool {
	isLetter := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z'
	return isLetter || '0' <= r && r <= '9' || strings.ContainsRune("._-", r)
}
