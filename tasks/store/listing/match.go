package listing

import (
	"bytes"
	"context"
	"io"
	"slices"

	"github.com/scagent/scagent/tasks/store/chunk"
)

const (
	// minCutBytes is the size of the smallest changed file whose chunks are compared. The files of a blob must have twice
	// as many bytes together, because that costs a round trip.
	minCutBytes = 16 << 10
	// maxShrinkage is how many times larger an earlier version may be. Cutting it takes time.
	maxShrinkage = 4

	// The search among files with other names hashes this many bytes, and twice as many as are missing.
	minSearchedBytes = 4 << 20
)

// Base is a blob of the receiver. Data must be comparable.
type Base struct {
	Data  io.ReaderAt
	Index *Index
}

// found is a file in a base.
type found struct {
	base *Base
	*indexedFile
}

func (f found) exists() bool { return f.base != nil }

// wantedFile is a file of a listing with the results of the search.
type wantedFile struct {
	*File
	names

	equal   found // has its content
	earlier found // has its path, or else its last element

	earlierChunks []chunk.Chunk // see CutEarlier
}

// Matching says where the receiver has the files of a listing. One goroutine at a time may use it.
type Matching struct {
	listing *Listing
	files   []wantedFile

	// These have the files that were not found yet.
	bySum        map[Sum][]*wantedFile
	countBySize  map[int64]int
	missingBytes int64

	byPath, byBase map[uint64]*wantedFile
}

// Match looks for the files of a listing in some bases. The first base with an earlier version of a file counts. name is that of a
// blob that is not a tree.
func Match(ctx context.Context, l *Listing, name string, bases []*Base) *Matching {
	m := newMatching(l, name)

	// Most files keep their paths. Others are hashed only if they are still needed then.
	type namedSize struct {
		base uint64
		size int64
	}
	namedSizes := map[namedSize]bool{}
	for i := range m.files {
		namedSizes[namedSize{m.files[i].base, m.files[i].Size}] = true
	}

	var moved, renamed []found
	for _, b := range bases {
		for i := range b.Index.files {
			f := found{b, &b.Index.files[i]}
			w := m.noteEarlier(f)

			switch {
			case m.countBySize[f.Size] == 0:
			case w != nil && w.Size == f.Size, b.Index.knownSum(f.indexedFile) != Sum{}:
				m.compare(ctx, f)
			case namedSizes[namedSize{f.indexedFile.base, f.Size}]:
				moved = append(moved, f)
			default:
				renamed = append(renamed, f)
			}
		}
	}

	m.search(ctx, slices.Concat(moved, renamed))
	return m
}

func newMatching(l *Listing, name string) *Matching {
	m := &Matching{
		listing:     l,
		files:       make([]wantedFile, len(l.Files)),
		bySum:       map[Sum][]*wantedFile{},
		countBySize: map[int64]int{},
		byPath:      map[uint64]*wantedFile{},
		byBase:      map[uint64]*wantedFile{},
	}

	for i := range l.Files {
		w := &m.files[i]
		*w = wantedFile{File: &l.Files[i], names: l.namesOf(i, name)}

		m.bySum[w.Sum] = append(m.bySum[w.Sum], w)
		m.countBySize[w.Size]++
		m.missingBytes += w.Size
		m.byPath[w.path] = w
		if w.Size >= minCutBytes {
			m.byBase[w.base] = w
		}
	}
	return m
}

// noteEarlier notes f if it may be an earlier version of a file. It returns the file with the same path, or nil.
func (m *Matching) noteEarlier(f found) *wantedFile {
	w := m.byPath[f.path]
	if w != nil && (!w.earlier.exists() || w.earlier.path != w.path) {
		w.earlier = f
	}

	if namesake := m.byBase[f.indexedFile.base]; namesake != nil && !namesake.earlier.exists() {
		namesake.earlier = f
	}
	return w
}

// compare gives f to the files with its content.
func (m *Matching) compare(ctx context.Context, f found) {
	sum := f.base.Index.sumOf(ctx, f.base.Data, f.indexedFile)
	for _, w := range m.bySum[sum] {
		if w.Size == f.Size {
			w.equal = f
			m.countBySize[w.Size]--
			m.missingBytes -= w.Size
		}
	}
	delete(m.bySum, sum)
}

// search compares the candidates whose sizes are still missing, while that costs little beside the transfer.
func (m *Matching) search(ctx context.Context, candidates []found) {
	allowedBytes := minSearchedBytes + 2*m.missingBytes
	for _, f := range candidates {
		if m.countBySize[f.Size] > 0 && f.Size <= allowedBytes {
			allowedBytes -= f.Size
			m.compare(ctx, f)
		}
	}
}

// changedFiles returns the files of which an earlier version may supply chunks.
func (m *Matching) changedFiles() (changed []*wantedFile) {
	var total int64
	for i := range m.files {
		w := &m.files[i]
		isChanged := !w.equal.exists() && w.earlier.exists()
		if isChanged && w.Size >= minCutBytes && w.earlier.Size/maxShrinkage <= w.Size {
			changed = append(changed, w)
			total += w.Size
		}
	}

	if total < 2*minCutBytes {
		return nil
	}
	return changed
}

// Changed returns the ranges of the files whose chunks are worth a request.
func (m *Matching) Changed() (ranges []chunk.Range) {
	for _, w := range m.changedFiles() {
		ranges = append(ranges, w.Range)
	}
	return ranges
}

// CutEarlier cuts the earlier versions of the files of Changed. The sender can cut its own files meanwhile.
func (m *Matching) CutEarlier(ctx context.Context) {
	for _, w := range m.changedFiles() {
		w.earlierChunks, _ = chunk.Cut(ctx, w.earlier.data(), chunk.GrainFor(w.Size)) // an unreadable file has no chunks
	}
}

func (f found) data() *io.SectionReader { return io.NewSectionReader(f.base.Data, f.At, f.Size) }

// Plan returns the plan for the blob. chunks has the list of some ranges of Changed, by their offsets.
func (m *Matching) Plan(chunks map[int64][]chunk.Chunk) (p chunk.Plan) {
	frame := bytes.NewReader(m.listing.frame)
	rest := m.listing.walk(func(before chunk.Range, file int) {
		p = p.Copy(frame, before)

		switch w := &m.files[file]; {
		case w.equal.exists():
			p = p.Copy(w.equal.base.Data, w.equal.Range)
		case chunks[w.At] != nil:
			earlier := chunk.Base{Data: w.earlier.data(), Chunks: w.earlierChunks}
			p = p.Join(chunk.NewPlan(chunks[w.At], []chunk.Base{earlier}), w.At)
		default:
			p = p.Join(chunk.WholePlan(w.Size), w.At)
		}
	})
	return p.Copy(frame, rest)
}

// Supersedes reports whether the blob has all files of a base, or later versions of them.
func (m *Matching) Supersedes(b *Base) bool {
	for i := range b.Index.files {
		if m.byPath[b.Index.files[i].path] == nil {
			return false
		}
	}
	return true
}
