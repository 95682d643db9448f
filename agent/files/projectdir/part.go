package projectdir

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/bits"
	"os"
	"slices"
	"sync/atomic"
	"syscall"

	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// These values set the number of parts. With more parts, less is uploaded after an edit, but every
// task costs more.
const (
	usualParts    = 16
	minPartWeight = 512 << 10

	// entryWeight is the number of bytes that take as long to read as a file takes to open.
	entryWeight = 4 << 10
)

// Part is a range of a project's entries that is uploaded as one tree.
type Part struct {
	listing *Listing
	entries []entry
	print   string // cached by fingerprint

	isUnsettled atomic.Bool // a file was missing or open for writing while the part was read
}

// divide splits the entries into parts. Each cut depends only on the entries next to it, or on the
// range of entries that it splits, so an edit leaves the other parts unchanged. The target weight
// is a power of two, so it rarely changes either.
func (l *Listing) divide() {
	entries := l.entries
	if isLoose := func(e entry) bool { return e.isLoose }; slices.ContainsFunc(entries, isLoose) {
		entries = slices.DeleteFunc(slices.Clone(entries), isLoose)
	}

	var total uint64
	for i := range entries {
		total += entries[i].weight()
	}
	l.Parts = nil
	partWeight := max(minPartWeight, uint64(1)<<bits.Len64(total/usualParts))

	begin := 0
	cutBefore := func(end int) {
		if end > begin {
			l.addParts(entries[begin:end], partWeight*3/2)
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

	if len(l.Parts) == 0 { // a function call without parts would use the parts of its setup
		l.Parts = []*Part{{listing: l}}
	}
}

// addParts adds entries as one part, or as several if they weigh more than maxWeight. A worker
// can't unpack a part until it has received all of it, so one large part would make it wait.
func (l *Listing) addParts(entries []entry, maxWeight uint64) {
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
		l.Parts = append(l.Parts, &Part{listing: l, entries: entries})
		return
	}
	l.addParts(entries[:cut], maxWeight)
	l.addParts(entries[cut:], maxWeight)
}

func (e *entry) weight() uint64 { return uint64(e.stamp.Size) + entryWeight }

// lot returns a pseudo-random number derived from the name of e, which is used to choose stable cut
// points.
func (e *entry) lot() uint64 {
	sum := sha256.Sum256([]byte(e.name))
	return binary.BigEndian.Uint64(sum[:])
}

// Write writes the part as a tree. It returns warnings about files that changed while they were
// being read.
func (p *Part) Write(to io.Writer) (notes []string, err error) {
	buffered := bufio.NewWriterSize(to, 256<<10)
	w := filetree.NewWriter(buffered)

	for _, e := range p.entries {
		head := &filetree.Entry{Name: e.name, Mode: e.mode, ModTime: e.modTime, Target: e.target}
		isTorn := false
		switch {
		case e.content != nil:
			err = w.Bytes(head, e.content)
		case e.mode.IsRegular():
			isTorn, err = p.writeFile(w, head, &e)
		default:
			err = w.Add(head)
		}

		if err != nil {
			return nil, explainUnreadable(err)
		}
		if isTorn {
			notes = append(notes, filetree.ChangedText(e.name))
		}
	}

	if err := w.Close(); err != nil {
		return nil, err
	}
	return notes, buffered.Flush()
}

func (p *Part) writeFile(w *filetree.Writer, e *filetree.Entry, listed *entry) (isTorn bool, _ error) {
	source := p.listing.sourceOf(listed)
	f, err := os.OpenFile(source, os.O_RDONLY|syscall.O_NONBLOCK, 0) // don't block if a pipe has replaced it
	if errors.Is(err, fs.ErrNotExist) {                              // removed since the scan
		p.isUnsettled.Store(true)
		isTorn = project.RepositoryOf(e.Name) != "" // after git gc, the uploaded repository would lack an object
		return isTorn, p.listing.checkInPlace()
	}
	if err != nil {
		return false, err
	}
	defer f.Close()

	info, err := f.Stat()
	if err != nil {
		return false, err
	}
	if !info.Mode().IsRegular() {
		return false, fmt.Errorf("%s was replaced while it was being read", e.Name)
	}
	if !listed.stamp.LooksLikeSameFile(changes.StampOf(info)) {
		if err := p.listing.checkInPlace(); err != nil {
			return false, err
		}
	}
	if fsutil.HasWriter(f) {
		p.isUnsettled.Store(true)
	}

	e.Mode = filetree.InputMode(source, e.Mode)
	e.Size = info.Size()
	isShorter, err := w.File(e, f)
	return isShorter || filetree.WrittenSince(f, info), err
}
