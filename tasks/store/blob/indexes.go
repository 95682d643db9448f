package blob

import (
	"context"
	"encoding/hex"
	"io"
	"os"
	"sync"
	"time"

	"github.com/scagent/scagent/membership/wake"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/listing"
)

const (
	// indexTime is how long the index of a blob stays in memory after its last use.
	indexTime = 15 * time.Minute
	// maxManifests is how many of the latest manifests of a family supply bases.
	maxManifests = 4

	// maxIndexedFiles limits how many files of stored blobs one download searches for matches. Each
	// takes 88 bytes of memory.
	maxIndexedFiles = 500_000
)

// indexes caches the file indexes of blobs that were recently used as bases. The zero value is an
// empty cache.
type indexes struct {
	mu    sync.Mutex
	byKey map[indexKey]*cachedIndex
}

// indexKey identifies an index. Only a manifest can tell the files in a pack apart, so a pack may
// also have an index as a single file.
type indexKey struct {
	hash   string
	isPack bool
}

type cachedIndex struct {
	get    func() *listing.Index // returns nil after an error
	expiry *time.Timer
}

// of returns the index of a blob, and calls read if it isn't cached. Concurrent callers share one
// call of read.
func (x *indexes) of(m indexKey, read func() *listing.Index) *listing.Index {
	x.mu.Lock()
	c := x.byKey[m]
	if c == nil {
		c = &cachedIndex{get: sync.OnceValue(read), expiry: time.AfterFunc(indexTime, func() { x.forget(m) })}
		if x.byKey == nil {
			x.byKey = map[indexKey]*cachedIndex{}
		}
		x.byKey[m] = c
	}
	c.expiry.Reset(indexTime)
	x.mu.Unlock()

	index := c.get()
	if index == nil {
		x.forget(m)
	}
	return index
}

func (x *indexes) forget(m indexKey) {
	x.mu.Lock()
	defer x.mu.Unlock()

	if c := x.byKey[m]; c != nil {
		c.expiry.Stop()
		delete(x.byKey, m)
	}
}

// relativeFiles reads the bases of one download. There may be hundreds, so only the one that was read
// last is kept open. A base is not held, and may be damaged.
type relativeFiles struct {
	bases []*listing.Base
	has   map[indexKey]bool // the bases
	files int               // how many files they contain

	mu       sync.Mutex // the members of a tree are assembled at the same time
	openPath string
	open     *os.File
}

// openRelatives returns the bases for a new blob from host. A manifest stands for its members,
// unless the new blob is a manifest too. The caller closes the bases.
func (s *Store) openRelatives(ctx context.Context, k *Kin, host string) *relativeFiles {
	r := &relativeFiles{has: map[indexKey]bool{}}
	add := func(m Member, isPack bool, read func(path string) *listing.Index) {
		key := indexKey{m.Hash, isPack}
		path := s.pathOfBase(ctx, m.Hash)
		if path == "" || r.has[key] {
			return
		}

		if index := s.indexes.of(key, func() *listing.Index { return read(path) }); index != nil {
			r.bases = append(r.bases, listing.NewBase(relativeFile{r, path}, index, m.Name))
			r.has[key] = true
			r.files += index.Len()
		}
	}

	manifests := 0
	for _, m := range s.relatives(k, host) {
		if r.files > maxIndexedFiles || ctx.Err() != nil {
			break
		}
		if filetree.IsTreeName(m.Hash) {
			m.Hash = filetree.ManifestName(m.Hash)
		}

		switch isManifest := filetree.IsManifestName(m.Hash); {
		case isManifest == (k.Name == manifestFile):
			add(m, false, func(path string) *listing.Index { return readIndex(path, m) })
		case isManifest && manifests < maxManifests:
			manifest, err := s.manifestOfBase(ctx, m.Hash)
			if err != nil {
				continue
			}

			manifests++
			for member, files := range manifest.FilesByMember() {
				index := func(string) *listing.Index { return listing.IndexOf(filesInMember(files)) }
				add(Member{member.Hash, files[0].Name}, files[0].DataBytes < member.Size, index)
			}
		}
	}
	return r
}

// pathOfBase returns the path of a base's file, or "" if the store lacks it. When a file has just been
// moved to a task, pathOfBase waits until the cache has made its own copy.
func (s *Store) pathOfBase(ctx context.Context, hash string) string {
	s.mu.Lock()
	t := s.fetching[hash]
	s.mu.Unlock()
	if t != nil && t.isCopy {
		wake.Wait(ctx, t.done)
	}

	if e := s.lookup(hash); e != nil {
		return e.path
	}
	return s.kept.find(hash)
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
	return listing.NewIndex(io.NewSectionReader(f, 0, info.Size()), sumOfHash(m.Hash))
}

// sumOfHash decodes a hex hash. It returns zero if the string is not a hash.
func sumOfHash(hash string) (sum listing.Sum) {
	if decoded, _ := hex.DecodeString(hash); len(decoded) == len(sum) {
		return listing.Sum(decoded)
	}
	return sum
}

func (r *relativeFiles) close() {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.open.Close() // it may be nil
	r.open = nil
}

// relativeFile is an io.ReaderAt for one base of a relativeFiles, which opens the file on demand.
type relativeFile struct {
	all  *relativeFiles
	path string
}

func (f relativeFile) ReadAt(p []byte, at int64) (n int, err error) {
	r := f.all
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.open == nil || r.openPath != f.path {
		r.open.Close() // it may be nil
		r.openPath = f.path
		if r.open, err = os.Open(f.path); err != nil {
			return 0, err
		}
	}
	return r.open.ReadAt(p, at)
}
