package projectdir

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/scagent/scagent/agent/files/dirsend"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// These values decide where Parts cuts. They are part of the keys of setups, so they must not change.
const (
	usualParts    = 16
	minPartWeight = 512 << 10

	// entryWeight is the number of bytes that take as long to read as a file takes to open.
	entryWeight = 4 << 10
)

// Tree returns the project as one tree.
func (l *Listing) Tree() *dirsend.Tree { return l.treeOf(l.entries) }

func (l *Listing) treeOf(entries []entry) *dirsend.Tree {
	t := &dirsend.Tree{Files: make([]dirsend.File, len(entries)), ListedAt: l.Project.SentAt}
	t.CheckInPlace = func(string) error { return l.checkInPlace() }

	for i := range entries {
		e, f := &entries[i], &t.Files[i]
		f.Entry = filetree.Entry{Name: e.name, Mode: e.mode, ModTime: e.modTime, Target: e.target}
		if f.Content = e.content; f.Content != nil || !e.mode.IsRegular() {
			continue
		}

		f.Source = l.sourceOf(e)
		f.Stamp = e.stamp
		f.Shown = e.name
		f.Mode = filetree.InputMode(f.Source, e.mode)
		if e.source != "" { // after git gc, the uploaded repository would lack an object
			f.IfGone = dirsend.Warn
		}
	}
	return t
}

// Parts returns the project as a series of trees, which is how a setup gets it: the key of a setup
// contains a digest of each. Each cut depends only on the entries next to it, or on the range of
// entries that it splits, so after an edit a worker has to digest only one part again.
func (l *Listing) Parts() (parts []*dirsend.Tree) {
	entries := l.entries

	var total uint64
	for i := range entries {
		total += entries[i].weight()
	}
	partWeight := max(minPartWeight, uint64(1)<<bits.Len64(total/usualParts))

	begin := 0
	cutBefore := func(end int) {
		if end > begin {
			parts = l.addParts(parts, entries[begin:end], partWeight*3/2)
			begin = end
		}
	}

	for i, e := range entries {
		weight := e.weight()
		if weight >= partWeight/2 { // isolate a large file, so that nearby edits don't cause it to be reread
			cutBefore(i)
			cutBefore(i + 1)
		}

		if e.lot()%partWeight < weight {
			cutBefore(i + 1)
		}
	}
	cutBefore(len(entries))

	if len(parts) == 0 { // a function call without parts would use the parts of its setup
		return []*dirsend.Tree{l.Tree()}
	}
	return parts
}

// addParts adds entries as one part, or as several if they weigh more than maxWeight.
func (l *Listing) addParts(parts []*dirsend.Tree, entries []entry, maxWeight uint64) []*dirsend.Tree {
	var total uint64
	for i := range entries {
		total += entries[i].weight()
	}

	// Cut after the entry with the lowest lot in the middle half. An edit rarely changes which one that is.
	cut, lowest := 0, uint64(math.MaxUint64)
	var before uint64
	for i := 0; i < len(entries)-1 && total > maxWeight; i++ {
		before += entries[i].weight()
		if before < total/4 || before > total*3/4 {
			continue
		}
		if lot := entries[i].lot(); lot < lowest {
			cut, lowest = i+1, lot
		}
	}

	if cut == 0 {
		return append(parts, l.treeOf(entries))
	}
	return l.addParts(l.addParts(parts, entries[:cut], maxWeight), entries[cut:], maxWeight)
}

func (e *entry) weight() uint64 { return uint64(e.stamp.Size) + entryWeight }

// lot returns a pseudo-random number derived from the name of e, which is used to choose stable cut
// points.
func (e *entry) lot() uint64 {
	sum := sha256.Sum256([]byte(e.name))
	return binary.BigEndian.Uint64(sum[:])
}
