// Package local inspects, compares and moves the files on this host that results may replace.
package local

import (
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Disk finds files by name. Both os.Root and Paths implement it.
type Disk interface {
	Lstat(name string) (fs.FileInfo, error)
	Readlink(name string) (string, error)
	OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error)
}

// Paths is a Disk that treats names as ordinary paths on this host.
type Paths struct{}

func (Paths) Lstat(name string) (fs.FileInfo, error) { return os.Lstat(name) }
func (Paths) Readlink(name string) (string, error)   { return os.Readlink(name) }

func (Paths) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, perm)
}

// File is a snapshot of the metadata of a file or link. Its contents are read only if a comparison
// needs them.
type File struct {
	fs.FileInfo

	disk Disk
	name string
	sum  string // cached by Sum; empty until then

	maker      *ledger.Maker
	knowsMaker bool
	hasWriter  *bool // cached by HasWriter; nil until then
}

// At returns the named file on disk, or nil if it doesn't exist or can't be examined.
func At(disk Disk, name string) *File {
	info, _ := disk.Lstat(name)
	return With(disk, name, info)
}

// With returns a File for a name whose FileInfo the caller already has. It returns nil if info is
// nil.
func With(disk Disk, name string, info fs.FileInfo) *File {
	if info == nil {
		return nil
	}
	return &File{FileInfo: info, disk: disk, name: name}
}

func (f *File) open(flag int) (*os.File, error) {
	return f.disk.OpenFile(f.name, flag|syscall.O_NONBLOCK, 0) // don't block if a pipe has replaced it
}

// IsLink reports whether f is a symbolic link.
func (f *File) IsLink() bool { return f.Mode().Type() == fs.ModeSymlink }

// Sum returns the SHA-256 of a regular file in hex, or the target of a link, as in filetree.Former.Sum.
// It returns "" if the file cannot be read.
func (f *File) Sum() string {
	switch {
	case f.sum != "":
	case f.IsLink():
		target, _ := f.disk.Readlink(f.name)
		f.sum = filepath.ToSlash(target)
	case f.Mode().IsRegular():
		f.sum = f.sumOfFirst(f.Size())
	}
	return f.sum
}

// SetSum supplies the result of Sum, so that the file needn't be read. "" means that it is unknown.
func (f *File) SetSum(sum string) { f.sum = sum }

func (f *File) sumOfFirst(bytes int64) string {
	content, err := f.open(os.O_RDONLY)
	if err != nil {
		return ""
	}
	defer content.Close()

	sum, err := filetree.SumOf(io.LimitReader(content, bytes))
	if err != nil {
		return ""
	}
	return sum
}

// Is reports whether f has the contents of a sent file. Both may be nil.
func (f *File) Is(sent *filetree.Former) bool {
	if f == nil || sent == nil || sent.Sum == "" || f.Mode().Type() != sent.Mode.Type() {
		return false
	}
	return (f.IsLink() || f.Size() == sent.Size) && f.Sum() == sent.Sum
}

// Equals reports whether two files have the same bytes, or two links the same target. Both may be nil.
func (f *File) Equals(other *File) bool {
	switch {
	case f == nil || other == nil || f.Mode().Type() != other.Mode().Type():
		return false
	case f.IsLink():
		return f.Sum() != "" && f.Sum() == other.Sum()
	case f.sum != "" && other.sum != "":
		return f.sum == other.sum
	}
	return f.Mode().IsRegular() && f.Size() == other.Size() && f.matches(other, bytes.Equal)
}

// isRemnantOf reports whether f looks like a copy of whole that a power cut left incomplete. Such a
// copy has the same modification time, and its contents are a prefix of whole in which any bytes
// may be zero.
func (f *File) isRemnantOf(whole *File) bool {
	areRegular := f.Mode().IsRegular() && whole.Mode().IsRegular()
	if !areRegular || f.Size() > whole.Size() || !f.ModTime().Equal(whole.ModTime()) {
		return false
	}

	return f.matches(whole, func(left, wanted []byte) bool {
		for i, b := range left {
			if b != 0 && b != wanted[i] {
				return false
			}
		}
		return true
	})
}

// matches reads the regular file f block by block, and reports whether blocksMatch accepts each
// block together with the block at the same offset in other.
func (f *File) matches(other *File, blocksMatch func(a, b []byte) bool) bool {
	const blockBytes = 256 << 10

	a, err := f.open(os.O_RDONLY)
	if err != nil {
		return false
	}
	defer a.Close()

	b, err := other.open(os.O_RDONLY)
	if err != nil {
		return false
	}
	defer b.Close()

	buffer := make([]byte, 2*min(f.Size(), blockBytes))
	for left := f.Size(); left > 0; left -= blockBytes {
		n := min(left, blockBytes)
		_, errA := io.ReadFull(a, buffer[:n])
		_, errB := io.ReadFull(b, buffer[n:2*n])
		if errA != nil || errB != nil || !blocksMatch(buffer[:n], buffer[n:2*n]) {
			return false
		}
	}
	return true
}

// Maker returns the task that produced f. It returns nil if f isn't a delivered result, or has
// changed since its delivery.
func (f *File) Maker(l *ledger.Ledger) *ledger.Maker {
	if !f.knowsMaker {
		f.maker = l.MakerOf(f.asResult())
		f.knowsMaker = true
	}
	return f.maker
}

func (f *File) asResult() ledger.Result {
	if ledger.NeedsSum(f.FileInfo) {
		return ledger.Result{FileInfo: f.FileInfo, Sum: f.Sum()}
	}
	return ledger.Result{FileInfo: f.FileInfo}
}

// LastChange returns when the contents, the name or the mode of f last changed.
func (f *File) LastChange() time.Time { return changes.StampOf(f.FileInfo).LastChange() }

// TimeStep separates two modification times that must differ. Common file systems store finer times.
const TimeStep = time.Microsecond

// maxWriteDelay is the most by which a file's modification time and change time differ after an
// ordinary write.
const maxWriteDelay = 5 * time.Millisecond

// IsDatedBack reports whether f's modification time is earlier than its last change, as is the case
// for a delivered result.
func (f *File) IsDatedBack() bool { return f.LastChange().Sub(f.ModTime()) > maxWriteDelay }

// HasTimeOfWrite reports whether f's modification time and change time agree, which means that its
// last change was an ordinary write.
func (f *File) HasTimeOfWrite() bool { return f.LastChange().Sub(f.ModTime()).Abs() <= maxWriteDelay }

// IsCurrent reports whether the file on disk is unchanged since f was read.
func (f *File) IsCurrent() bool {
	now, err := f.disk.Lstat(f.name)
	return err == nil && changes.StampOf(now).IsSameVersion(changes.StampOf(f.FileInfo))
}

// HasWriter reports whether a program has f open for writing. It always returns false on systems
// other than Linux.
func (f *File) HasWriter() bool {
	if f.hasWriter == nil {
		found := f.findWriter()
		f.hasWriter = &found
	}
	return *f.hasWriter
}

func (f *File) findWriter() bool {
	if !f.Mode().IsRegular() {
		return false
	}

	content, err := f.open(os.O_RDONLY)
	if err != nil {
		return false
	}
	defer content.Close()
	return fsutil.HasWriter(content)
}

// HasMode reports whether f is a regular file with the given mode. On Windows, the mode is ignored.
func (f *File) HasMode(mode fs.FileMode) bool {
	return f.Mode().IsRegular() && (f.Mode() == mode || runtime.GOOS == "windows")
}
