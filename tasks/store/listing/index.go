package listing

import (
	"context"
	"crypto/sha256"
	"hash/maphash"
	"io"
	"path"
	"sync"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

// Index lists the files of a local blob, so that Match can search them. It takes less memory than a
// Listing, and hashes a file only when its sum is needed. It is safe for concurrent use.
type Index struct {
	files []indexedFile // constant, apart from the sums and the chunks
	mu    sync.Mutex    // guards those; it is held while a file is hashed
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
// indexed as a single file with the given sum.
func NewIndex(blob *io.SectionReader, sum Sum) *Index {
	var files []File
	for r := filetree.NewReaderOfSize(blob, min(blob.Size(), 32<<10)); len(files) <= filetree.MaxManifestEntries; {
		e, _, err := r.Next()
		if err == io.EOF && r.Extent().End+1 == blob.Size() {
			return IndexOf(files)
		}
		if err != nil {
			break
		}

		if n := r.DataBytes(); n > 0 {
			files = append(files, File{Name: e.Name, Range: chunk.Range{At: r.Extent().End - n, Size: n}})
		}
	}
	return IndexOf(OfFile(blob.Size(), sum).Files)
}

// IndexOf returns the index of a blob that contains the given files.
func IndexOf(files []File) *Index {
	x := &Index{files: make([]indexedFile, len(files))}
	for i, f := range files {
		x.files[i] = indexedFile{Range: f.Range, names: namesOf(f.Name), sum: f.Sum}
	}
	return x
}

// Len returns the number of files.
func (x *Index) Len() int { return len(x.files) }

// SetSum supplies the hash of a blob that counts as a single file, if its listing lacked it.
func (x *Index) SetSum(sum Sum) {
	x.mu.Lock()
	defer x.mu.Unlock()

	if len(x.files) == 1 && x.files[0].sum == (Sum{}) {
		x.files[0].sum = sum
	}
}

// knownSum returns the sum of a file, or zero if it was not hashed yet.
func (x *Index) knownSum(f *indexedFile) Sum {
	x.mu.Lock()
	defer x.mu.Unlock()
	return f.sum
}

// sumOf returns the sum of a file of the blob, or zero if it cannot be read.
func (x *Index) sumOf(f Found) Sum {
	x.mu.Lock()
	defer x.mu.Unlock()

	if f.sum == (Sum{}) {
		h := sha256.New()
		if n, _ := io.CopyBuffer(h, f.Data(), make([]byte, min(f.Size, 256<<10))); n == f.Size {
			f.sum = Sum(h.Sum(nil))
		}
	}
	return f.sum
}

func (x *Index) knownChunks(f *indexedFile) []chunk.Chunk {
	x.mu.Lock()
	defer x.mu.Unlock()
	return f.chunks
}

// chunksOf returns the chunks of a file of the blob, or nil if it cannot be read. It remembers them if
// grain is the one for the file's own size.
func (x *Index) chunksOf(ctx context.Context, f Found, grain chunk.Grain) []chunk.Chunk {
	isOwnGrain := grain == chunk.GrainFor(f.Size)
	if known := x.knownChunks(f.indexedFile); known != nil && isOwnGrain {
		return known
	}

	chunks, _ := chunk.Cut(ctx, f.Data(), grain)
	if isOwnGrain {
		x.mu.Lock()
		defer x.mu.Unlock()
		f.chunks = chunks
	}
	return chunks
}
