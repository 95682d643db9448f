package workdir

import (
	"io"
	"os"
	"strings"
	"syscall"

	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/store/changes"
)

const maxUnpackedListBytes = 16 << 20

// readUnpacked records the current state of the list file opaque.UnpackedName and of the files that
// it lists. It returns nil if the list doesn't exist.
func (r *Resident) readUnpacked() map[string]changes.Stamp {
	f, err := r.work.OpenFile(opaque.UnpackedName, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may be a pipe
	if err != nil {
		return nil
	}
	defer f.Close()

	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	list, _ := io.ReadAll(io.LimitReader(f, maxUnpackedListBytes)) // after an error, the remaining files may be treated as outputs

	stamps := map[string]changes.Stamp{}
	for name := range strings.SplitSeq(string(list)+opaque.UnpackedName, "\x00") {
		if info, err := r.work.Lstat(name); err == nil {
			stamps[name] = changes.StampOf(info)
		}
	}
	return stamps
}

// isAsUnpacked reports whether a file is one of the caller's unpacked modules, and no call has
// modified it.
func (r *Resident) isAsUnpacked(name string) bool {
	stamp, isUnpacked := r.unpacked[name]
	if !isUnpacked {
		return false
	}

	info, err := r.work.Lstat(name)
	return err == nil && stamp.IsUnchanged(changes.StampOf(info))
}
