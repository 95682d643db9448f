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
	// maxIndexedFiles bounds the files among which one download searches. Each takes 64 bytes.
	maxIndexedFiles = 500_000
)

// indexes has the indexes of the blobs that have lately served as bases. Its zero value is empty.
type indexes struct {
	mu       sync.Mutex
	byMember map[Member]*cachedIndex
}

type cachedIndex struct {
	get    func() *listing.Index // nil after an error
	expiry *time.Timer
}

// of returns the index of a blob. Concurrent callers share one call of read.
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

// relativeFiles reads the bases of one download. They may be hundreds, so only the last one stays open. A base is not held, and
// may be damaged. One goroutine at a time may use it.
type relativeFiles struct {
	bases   []*listing.Base
	members []Member // of the bases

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

// sumOfHash returns zero for a text that is not a hash.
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

// relativeFile is one of the relativeFiles.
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
