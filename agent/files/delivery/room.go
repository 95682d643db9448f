package delivery

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/agent/files/delivery/saved"
)

const (
	// minCheckedBytes is the smallest download for which free space is checked in advance. Smaller
	// downloads are cheap to repeat.
	minCheckedBytes = 1 << 20
	// bytesPerFile estimates the disk space that a file needs in addition to its contents.
	bytesPerFile = 4 << 10
)

// withRoom calls deliver to write the files of t, and deletes backups of replaced files (see
// package saved) if the results need the space. If the disk fills up anyway and more space can be
// freed, it calls deliver once more.
func (r *Receiver) withRoom(t *api.TaskStatus, deliver func() ([]note.Note, error)) (notes []note.Note, _ error) {
	packed := slices.Clone(t.Outputs)
	before := r.tally

	if bytes := bytesOf(packed); bytes >= minCheckedBytes {
		bin, dir := r.binFor(t)
		bin.MakeRoom(dir, bytes)
		notes = bin.TakeNotes()
	}

	first, err := deliver()
	if noRoomCause(err) == 0 {
		return append(notes, first...), err
	}

	bin, dir := r.binFor(t)
	listed := t.Outputs // deliver has replaced a tree with its entries
	if freed := bin.MakeMoreRoom(dir, max(bytesOf(packed), bytesOf(listed))); freed == 0 {
		return append(notes, first...), err
	}

	t.Outputs = packed
	r.tally = before
	second, err := deliver()

	isRepeated := func(n note.Note) bool { return slices.Contains(first, n) }
	return slices.Concat(notes, bin.TakeNotes(), first, slices.DeleteFunc(second, isRepeated)), err
}

func bytesOf(outputs []api.OutputStatus) (bytes int64) {
	for _, out := range outputs {
		bytes += out.Size + bytesPerFile
	}
	return bytes
}

// binFor returns the Bin to use for freeing space for t, and an existing directory on the disk that
// receives its results.
func (r *Receiver) binFor(t *api.TaskStatus) (*saved.Bin, string) {
	dir, _ := filepath.Abs(r.cfg.Dir) // if this fails, no space is freed
	for dir != filepath.Dir(dir) {
		if _, err := os.Stat(dir); err == nil {
			break
		}
		dir = filepath.Dir(dir)
	}

	switch {
	case hasProject(t) && len(r.states) > 0:
		return r.states[len(r.states)-1].dir.Bin(), dir
	case r.bin != nil:
		return r.bin, dir
	}
	return saved.NewBin(dir, time.Now()), dir
}
