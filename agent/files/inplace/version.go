package inplace

import (
	"io/fs"
	"path"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/tree"
)

// version is a state of a file or link. Its contents are read only if a comparison needs them.
type version struct {
	mode fs.FileMode
	size int64
	sum  func() string // as tree.Former.Sum; empty: it cannot be read
}

func (v *delivery) versionAt(name string, info fs.FileInfo) *version {
	read := func() string {
		sum, err := tree.SumAt(v.disk.root, name, info.Mode())
		if err != nil {
			return ""
		}
		return sum
	}
	return &version{mode: info.Mode(), size: info.Size(), sum: sync.OnceValue(read)}
}

// stagedVersion returns nil for an entry that has left the stage.
func (v *delivery) stagedVersion(e *Entry) *version {
	info, err := v.disk.root.Lstat(v.stagedName(e))
	if err != nil {
		return nil
	}
	return v.versionAt(v.stagedName(e), info)
}

// sentVersion returns nil unless a file or link was sent under a name.
func (v *delivery) sentVersion(name string) *version { return versionOf(v.formers[name]) }

func versionOf(f *tree.Former) *version {
	if f == nil || f.Mode.IsDir() {
		return nil
	}
	return &version{mode: f.Mode, size: f.Size, sum: func() string { return f.Sum }}
}

// equals compares the contents. It is false for nil.
func (a *version) equals(b *version) bool {
	if a == nil || b == nil || a.mode.Type() != b.mode.Type() {
		return false
	}
	if a.mode.IsRegular() && a.size != b.size {
		return false
	}
	return a.sum() != "" && a.sum() == b.sum()
}

// isNewHere reports whether the user or a task has written a file since the project was sent.
func (v *delivery) isNewHere(name string, here fs.FileInfo) bool {
	if v.written[name] || v.isAside {
		return v.written[name]
	}
	return changes.StampOf(here).LastChange().After(v.project.SentAt)
}

// maxWriteDelay is how far the two times of a file differ after a program has written it.
const maxWriteDelay = 5 * time.Millisecond

// isFromTask reports whether a file has arrived since the project was sent. A result is older than its arrival.
func (v *delivery) isFromTask(name string, here fs.FileInfo) bool {
	hasOlderTime := changes.StampOf(here).LastChange().Sub(here.ModTime()) > maxWriteDelay
	return v.written[name] || v.isNewHere(name, here) && hasOlderTime
}

// isInCache reports whether a name is below a CACHEDIR.TAG, by which programs mark files that they can make again.
func (v *delivery) isInCache(name string) bool {
	for name != "." {
		name = path.Dir(name)
		if tag := path.Join(name, "CACHEDIR.TAG"); v.arriving[tag] || v.disk.has(tag) {
			return true
		}
	}
	return false
}

// isDispensable reports whether a file here is the result of another task, and may be replaced all the same.
func (v *delivery) isDispensable(name string, here fs.FileInfo, present *version) bool {
	isOfFailure := len(v.ledger.provisional) > 0 && v.ledger.provisional[provisionalKey(v.Index, name, present.sum())]
	return isOfFailure || v.isFromTask(name, here) && v.isInCache(name)
}

// conflictWith returns the conflict with the present version of a file.
func (v *delivery) conflictWith(name string) error {
	if v.written[name] {
		return conflict("has other contents from another task")
	}
	if sent := v.formers[name]; sent != nil && sent.Mode.IsRegular() && v.disk.isLink(name) {
		return conflict("is a symbolic link here, and was sent as a file")
	}
	return conflict("was changed here since it was sent")
}
