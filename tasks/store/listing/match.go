package listing

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"io"
	"iter"
	"slices"
	"strings"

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

// Base is a blob that the receiver already has, with its index.
type Base struct {
	data  io.ReaderAt
	index *Index
	names names // zero unless they replace those in the index
}

// NewBase returns a base. data must be comparable. If the blob is a single file, name is its path.
func NewBase(data io.ReaderAt, index *Index, name string) *Base {
	b := &Base{data: data, index: index}
	if name != "" && index.Len() == 1 {
		b.names = namesOf(name)
	}
	return b
}

// IsTree reports whether the base contains several files.
func (b *Base) IsTree() bool { return b.index.Len() > 1 }

// Found is a file in a base.
type Found struct {
	base *Base
	*indexedFile
}

// filesOf yields the files of the bases in order.
func filesOf(bases []*Base) iter.Seq[Found] {
	return func(yield func(Found) bool) {
		for _, b := range bases {
			for i := range b.index.files {
				if !yield(Found{b, &b.index.files[i]}) {
					return
				}
			}
		}
	}
}

func (f Found) exists() bool { return f.base != nil }
func (f Found) name() names  { return cmp.Or(f.base.names, f.names) }

// Data returns the data of the file.
func (f Found) Data() *io.SectionReader { return io.NewSectionReader(f.base.data, f.At, f.Size) }

// wantedFile is a file of a listing with the results of the search.
type wantedFile struct {
	*File
	names

	equal   Found // a file in a base with the same content
	earlier Found // a file in a base with the same path, or else the same base name, or else a similar size

	chunks        []chunk.Chunk // the sender's list, set by SetChunks
	earlierChunks []chunk.Chunk // the chunks of earlier, set by CutEarlier
}

// Matching records where the receiver's bases contain the files of a listing. It is not safe for
// concurrent use.
type Matching struct {
	files []wantedFile

	// These track the files that haven't been found yet.
	bySum        map[Sum][]*wantedFile
	countBySize  map[int64]int
	missingBytes int64

	byPath, byBase map[uint64]*wantedFile
}

// Match looks for files in bases. If several bases have an earlier version of a file, the first one
// is used.
func Match(ctx context.Context, files []File, bases []*Base) *Matching {
	m := newMatching(files)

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

	var moved, renamed []Found
	for f := range filesOf(bases) {
		w := m.noteEarlier(f)

		switch {
		case m.countBySize[f.Size] == 0:
		case w != nil && w.Size == f.Size, f.base.index.knownSum(f.indexedFile) != Sum{}:
			m.compare(ctx, f)
		case namedSizes[namedSize{f.name().base, f.Size}]:
			moved = append(moved, f)
		default:
			renamed = append(renamed, f)
		}
	}

	m.search(ctx, slices.Concat(moved, renamed))
	return m
}

func newMatching(files []File) *Matching {
	m := &Matching{
		files:       make([]wantedFile, len(files)),
		bySum:       map[Sum][]*wantedFile{},
		countBySize: map[int64]int{},
		byPath:      map[uint64]*wantedFile{},
		byBase:      map[uint64]*wantedFile{},
	}

	for i := range files {
		w := &m.files[i]
		*w = wantedFile{File: &files[i], names: namesOf(files[i].Name)}

		if w.Sum != (Sum{}) {
			m.bySum[w.Sum] = append(m.bySum[w.Sum], w)
			m.countBySize[w.Size]++
			m.missingBytes += w.Size
		}
		m.byPath[w.path] = w
		if w.Size >= minCutBytes {
			m.byBase[w.base] = w
		}
	}
	return m
}

// noteEarlier records f as the earlier version of a wanted file with the same path or base name,
// unless an equally good one is known. It returns the wanted file with the same path, or nil.
func (m *Matching) noteEarlier(f Found) *wantedFile {
	w := m.byPath[f.name().path]
	if w != nil && (!w.earlier.exists() || w.earlier.name().path != w.path) {
		w.earlier = f
	}

	if namesake := m.byBase[f.name().base]; namesake != nil && !namesake.earlier.exists() {
		namesake.earlier = f
	}
	return w
}

// compare hashes f, and records it as the source for every wanted file with the same content.
func (m *Matching) compare(ctx context.Context, f Found) {
	if ctx.Err() != nil {
		return
	}

	sum := f.base.index.sumOf(f)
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
func (m *Matching) search(ctx context.Context, candidates []Found) {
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
		w.earlierChunks = w.earlier.base.index.chunksOf(ctx, w.earlier, chunk.GrainFor(w.Size))
	}
}

// ReadChunks reads the sender's chunk lists for the ranges that Changed returns. After an error,
// the remaining files have no list, and are downloaded whole.
func (m *Matching) ReadChunks(from io.Reader) (err error) {
	r := bufio.NewReader(from)
	for _, w := range m.changedFiles() {
		if w.chunks, err = chunk.ReadList(r, w.Size); err != nil {
			return err
		}
	}
	return nil
}

// SameAs returns the hash of the earlier version of a single file, if both have the same chunks.
// Otherwise it returns zero.
func (m *Matching) SameAs() Sum {
	w := &m.files[0]
	if len(m.files) > 1 || w.chunks == nil || !slices.Equal(w.chunks, w.earlierChunks) {
		return Sum{}
	}
	return w.earlier.base.index.knownSum(w.earlier.indexedFile)
}

// addFile extends a plan by a file that begins at the given offset of its blob.
func (m *Matching) addFile(p chunk.Plan, file int, at int64) chunk.Plan {
	switch w := &m.files[file]; {
	case w.equal.exists():
		return p.Copy(w.equal.base.data, w.equal.Range)
	case w.chunks != nil:
		earlier := chunk.Base{Data: w.earlier.Data(), Chunks: w.earlierChunks}
		return p.Join(chunk.NewPlan(w.chunks, []chunk.Base{earlier}), at)
	default:
		return p.Join(chunk.WholePlan(w.Size), at)
	}
}

// Plan returns the plan for assembling the blob of a listing, whose files were matched. It also
// returns that blob's index.
func (m *Matching) Plan(l *Listing) (p chunk.Plan, _ *Index) {
	if !l.IsTree() {
		return m.PlanPack(l.Files, 0)
	}

	file := 0
	for i := range l.tree.Entries {
		e := &l.tree.Entries[i]
		p = p.Copy(bytes.NewReader(e.Encoded), chunk.Range{Size: int64(len(e.Encoded))})
		if e.DataBytes > 0 {
			p = m.addFile(p, file, l.Files[file].At)
			file++
		}
	}

	const endOfTree = "\x00"
	return p.Copy(strings.NewReader(endOfTree), chunk.Range{Size: 1}), m.index(l.Files, 0)
}

// PlanPack is like Plan, for a blob that consists only of the matched files from the index first on.
// files describes them by their offsets in that blob.
func (m *Matching) PlanPack(files []File, first int) (p chunk.Plan, _ *Index) {
	for i, f := range files {
		p = m.addFile(p, first+i, f.At)
	}
	return p, m.index(files, first)
}

// index includes the known chunk lists, so that the next version of a file finds this one already cut.
func (m *Matching) index(files []File, first int) *Index {
	x := IndexOf(files)
	for i, w := range m.files[first:][:len(files)] {
		x.files[i].chunks = w.chunks
		if w.equal.exists() {
			x.files[i].chunks = w.equal.base.index.knownChunks(w.equal.indexedFile)
		}
	}
	return x
}
