package listing

import (
	"context"
	"hash/maphash"
	"io"
	"path"
	"sync"

	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

// Index lists the files of a local blob, so that Match can search them. It takes less memory than a
// Listing, and hashes a file only when its sum is needed. It is safe for concurrent use.
type Index struct {
	files []indexedFile // constant, apart from the sums
	mu    sync.Mutex    // guards the sums; it is held while a file is hashed
}

type indexedFile struct {
	chunk.Range
	names
	sum Sum // zero until the file is hashed

	chunks []chunk.Chunk // cut with the grain for its own size; nil if they aren't known
}

// names contains hashes of a file's path and of its base name. They only guide the search.
type names struct{ path, base uint64 }

var seed = maphash.MakeSeed()

func namesOf(name string) names {
	return names{path: maphash.String(seed, name), base: maphash.String(seed, path.Base(name))}
}

// NewIndex builds the index of a blob by reading its entry headers. A blob that is not a tree is
// indexed as a single file with the given name and sum.
func NewIndex(blob *io.SectionReader, name string, sum Sum) *Index {
	l := outline(blob)
	if !l.isTree() {
		l.Files[0].Sum = sum
	}
	return l.Index(name)
}

// Index returns the index of the blob that l describes. name is used only if the blob is a single
// file rather than a tree.
func (l *Listing) Index(name string) *Index {
	x := &Index{files: make([]indexedFile, len(l.Files))}
	for i, f := range l.Files {
		x.files[i] = indexedFile{Range: f.Range, names: l.namesOf(i, name), sum: f.Sum}
	}
	return x
}

func (l *Listing) namesOf(file int, nameOfBlob string) names {
	if !l.isTree() {
		return namesOf(nameOfBlob)
	}
	return namesOf(l.Files[file].Name)
}

// Len returns the number of files.
func (x *Index) Len() int { return len(x.files) }

// Resembling returns the files with the same base name as name, or with roughly the given size.
func (x *Index) Resembling(name string, size int64) (files []chunk.Range) {
	wanted := namesOf(name)
	for i := range x.files {
		if f := &x.files[i]; f.base == wanted.base || f.Size == size || isNear(f.Size, size) {
			files = append(files, f.Range)
		}
	}
	return files
}

// knownSum returns the sum of a file, or zero if it was not hashed yet.
func (x *Index) knownSum(f *indexedFile) Sum {
	x.mu.Lock()
	defer x.mu.Unlock()
	return f.sum
}

// sumOf returns the sum of a file of the blob, or zero if it cannot be read.
func (x *Index) sumOf(ctx context.Context, blob io.ReaderAt, f *indexedFile) Sum {
	x.mu.Lock()
	defer x.mu.Unlock()

	if f.sum == (Sum{}) {
		f.sum, _ = sumOf(ctx, blob, f.Range)
	}
	return f.sum
}
