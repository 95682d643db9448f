package blob

import (
	"context"
	"encoding/hex"
	"io"
	"os"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/store/listing"
)

const (
	// indexTime is how long the index of a blob stays in memory after its last use.
	indexTime = 15 * time.Minute
	// maxIndexedFiles limits how many files of stored blobs one download searches for matches. Each
	// takes 88 bytes of memory.
	maxIndexedFiles = 500_000
)

// indexes caches the file indexes of blobs that were recently used as bases. The zero value is an
// empty cache.
type indexes struct {
	mu       sync.Mutex
	byMember map[Member]*cachedIndex
}

type cachedIndex struct {
	get    func() *listing.Index // returns nil after an error
	expiry *time.Timer
}

// of returns the index of a blob, and calls read if it isn't cached. Concurrent callers share one
// call of read.
func (x *indexes) of(m Member, read func() *listing.Index) *listing.Index {
	x.mu.Lock()
	c := x.byMember[m]
	if c == nil {
		c = &cachedIndex{get: sync.OnceValue(read), expiry: time.AfterFunc(indexTime, func() { x.forget(m) })}
		if x.byMember == nil {
			x.byMember = map[Member]*cachedIndex{}
		}
		x.byMember[m] = c
	}
	c.expiry.Reset(indexTime)
	x.mu.Unlock()

	index := c.get()
	if index == nil {
		x.forget(m)
	}
	return index
}

func (x *indexes) forget(m Member) {
	x.mu.Lock()
	defer x.mu.Unlock()

	if c := x.byMember[m]; c != nil {
		c.expiry.Stop()
		delete(x.byMember, m)
	}
}

// relativeFiles reads the bases of one download. There may be hundreds, so only the one that was
// read last is kept open. A base is not held, and may be damaged. It is not safe for concurrent
// use.
type relativeFiles struct {
	bases   []*listing.Base
	members []Member // parallel to bases

	openPath string
	open     *os.File
}

// openRelatives returns the bases for a new blob. The caller closes them.
func (s *Store) openRelatives(ctx context.Context, k *Kin) *relativeFiles {
	r := &relativeFiles{}

	files := 0
	for _, m := range s.relatives(k) {
		if files > maxIndexedFiles || ctx.Err() != nil {
			break
		}

		path := s.pathOfBase(ctx, m.Hash, true)
		if path == "" {
			continue
		}
		index := s.indexes.of(m, func() *listing.Index { return readIndex(path, m) })
		if index == nil {
			continue
		}

		r.bases = append(r.bases, &listing.Base{Data: relativeFile{r, path}, Index: index})
		r.members = append(r.members, m)
		files += index.Len()
	}
	return r
}

func readIndex(path string, m Member) *listing.Index {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()

	info, err := f.Stat()
	if err != nil {
		return nil
	}
	return listing.NewIndex(io.NewSectionReader(f, 0, info.Size()), m.Name, sumOfHash(m.Hash))
}

// sumOfHash decodes a hex hash. It returns zero if the string is not a hash.
func sumOfHash(hash string) (sum listing.Sum) {
	if decoded, _ := hex.DecodeString(hash); len(decoded) == len(sum) {
		return listing.Sum(decoded)
	}
	return sum
}

func (r *relativeFiles) close() {
	if r.open != nil {
		r.open.Close()
		r.open = nil
	}
}

// relativeFile is an io.ReaderAt for one base of a relativeFiles, which opens the file on demand.
type relativeFile struct {
	all  *relativeFiles
	path string
}

func (f relativeFile) ReadAt(p []byte, at int64) (n int, err error) {
	r := f.all
	if r.open == nil || r.openPath != f.path {
		r.close()
		r.openPath = f.path
		if r.open, err = os.Open(f.path); err != nil {
			return 0, err
		}
	}
	return r.open.ReadAt(p, at)
}
