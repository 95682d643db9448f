package workdir

import (
	"io"
	"os"
	"strings"
	"syscall"

	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/store/changes"
)

const maxUnpackedListBytes = 16 << 20

// readUnpacked returns the stamps of opaque.UnpackedName and of the files that it lists. Without that file it returns nil.
func (r *Resident) readUnpacked() map[string]changes.Stamp {
	f, err := r.work.OpenFile(opaque.UnpackedName, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may be a pipe
	if err != nil {
		return nil
	}
	defer f.Close()

	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	list, _ := io.ReadAll(io.LimitReader(f, maxUnpackedListBytes)) // after an error, the rest can be outputs

	stamps := map[string]changes.Stamp{}
	for name := range strings.SplitSeq(string(list)+opaque.UnpackedName, "\x00") {
		if info, err := r.work.Lstat(name); err == nil {
			stamps[name] = changes.StampOf(info)
		}
	}
	return stamps
}

// isAsUnpacked reports whether a file is a module of the caller that no call has written.
func (r *Resident) isAsUnpacked(name string) bool {
	stamp, isUnpacked := r.unpacked[name]
	if !isUnpacked {
		return false
	}

	info, err := r.work.Lstat(name)
	return err == nil && stamp.IsUnchanged(changes.StampOf(info))
}
