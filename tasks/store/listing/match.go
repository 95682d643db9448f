package listing

import (
	"bytes"
	"context"
	"io"
	"slices"

	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

const (
	// minCutBytes is the size of the smallest changed file whose chunks are compared. Comparing
	// costs a round trip, so a blob's changed files must also add up to twice this size.
	minCutBytes = 16 << 10
	// maxShrinkage is how many times larger than a file its earlier version may be, because
	// splitting that version into chunks takes time.
	maxShrinkage = 4

	// The search among moved and renamed files hashes at most minSearchedBytes, plus twice the
	// bytes that are still missing.
	minSearchedBytes = 4 << 20
)

// Base is a blob that the receiver already has, with its index. Data must be comparable.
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

	equal   found // a file in a base with the same content
	earlier found // a file in a base with the same path, or else the same base name, or else a similar size

	earlierChunks []chunk.Chunk // the chunks of earlier, set by CutEarlier
}

// Matching records where the receiver's bases contain the files of a listing. It is not safe for
// concurrent use.
type Matching struct {
	listing *Listing
	files   []wantedFile

	// These track the files that haven't been found yet.
	bySum        map[Sum][]*wantedFile
	countBySize  map[int64]int
	missingBytes int64

	byPath, byBase map[uint64]*wantedFile
}

// Match looks for the files of a listing in bases. If several bases have an earlier version of a
// file, the first one is used. name is the file's name if the blob is a single file rather than a
// tree.
func Match(ctx context.Context, l *Listing, name string, bases []*Base) *Matching {
	m := newMatching(l, name)

	// Most files keep their paths, so compare those first. The others are hashed afterwards, and
	// only if they are still needed.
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

// noteEarlier records f as the earlier version of a wanted file with the same path or base name,
// unless an equally good one is known. It returns the wanted file with the same path, or nil.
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

// compare hashes f, and records it as the source for every wanted file with the same content.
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

// search compares the candidates that have the size of a file that is still missing. It limits the
// bytes hashed, to stay cheap compared with the transfer.
func (m *Matching) search(ctx context.Context, candidates []found) {
	allowedBytes := minSearchedBytes + 2*m.missingBytes
	for _, f := range candidates {
		if m.countBySize[f.Size] > 0 && f.Size <= allowedBytes {
			allowedBytes -= f.Size
			m.compare(ctx, f)
		}
	}
}

// changedFiles returns the files that can reuse chunks from an earlier version.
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

// Changed returns the ranges of the changed files whose chunk lists are worth requesting from the
// sender.
func (m *Matching) Changed() (ranges []chunk.Range) {
	for _, w := range m.changedFiles() {
		ranges = append(ranges, w.Range)
	}
	return ranges
}

// CutEarlier splits the earlier versions of the files that Changed returns into chunks. The sender
// can split its own files meanwhile.
func (m *Matching) CutEarlier(ctx context.Context) {
	for _, w := range m.changedFiles() {
		grain := chunk.GrainFor(w.Size)
		if w.earlierChunks = w.earlier.chunks; w.earlierChunks == nil || grain != chunk.GrainFor(w.earlier.Size) {
			w.earlierChunks, _ = chunk.Cut(ctx, w.earlier.data(), grain) // an unreadable file has no chunks
		}
	}
}

// Index returns the index of the new blob, as Listing.Index does. It includes the chunk lists that
// were passed to Plan, so that the next version of a file finds this one already cut.
func (m *Matching) Index(name string, chunks map[int64][]chunk.Chunk) *Index {
	x := m.listing.Index(name)
	for i, w := range m.files {
		x.files[i].chunks = chunks[w.At]
		if w.equal.exists() {
			x.files[i].chunks = w.equal.chunks
		}
	}
	return x
}

func (f found) data() *io.SectionReader { return io.NewSectionReader(f.base.Data, f.At, f.Size) }

// Plan returns the plan for assembling the blob. chunks contains the sender's chunk lists for some
// or all of the ranges from Changed, keyed by offset.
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

// Supersedes reports whether the new blob has a file at every path that b has, so that b is no
// longer needed as a base.
func (m *Matching) Supersedes(b *Base) bool {
	for i := range b.Index.files {
		if m.byPath[b.Index.files[i].path] == nil {
			return false
		}
	}
	return true
}
