package filetree

import (
	"crypto/sha256"
	"encoding/hex"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Former describes the earlier state of an uploaded entry that a task has replaced or removed (see
// package project). If an extra input had covered a file of the project, a second Former with the
// same name describes that file.
type Former struct {
	Name string
	Mode fs.FileMode
	Size int64
	Sum  string // the SHA-256 of a file in hex, or the target of a link

	Removed bool // also true if a directory has replaced a file, or the reverse
	Added   bool // it came from an extra input, so the submitter's directory may never have contained it
}

// The values of head.Change for a Former.
const (
	formerReplaced Change = 3
	formerRemoved  Change = 4
)

// nameOfFormer is the name stored in a Former's head. Stored trees have it, so it must not change.
const nameOfFormer = "-project needs release 7"

// Former adds the earlier state of an entry.
func (w *Writer) Former(f *Former) error {
	h := &head{Name: nameOfFormer, Same: f.Name, Mode: uint32(f.Mode | fs.ModeIrregular), Size: f.Size, Target: f.Sum, Apart: f.Added}
	h.Change = formerReplaced
	if f.Removed {
		h.Change = formerRemoved
	}
	return w.head(h)
}

// former decodes the Former that h encodes, or returns nil if h is another kind of head.
func (h *head) former() *Former {
	if h.Change != formerReplaced && h.Change != formerRemoved {
		return nil
	}

	return &Former{
		Name:    h.Same,
		Mode:    fs.FileMode(h.Mode) & (fs.ModeDir | fs.ModeSymlink | fs.ModePerm),
		Size:    h.Size,
		Sum:     h.Target,
		Removed: h.Change == formerRemoved,
		Added:   h.Apart,
	}
}

// SumAt computes the value of Former.Sum for the entry name in root, which has the given mode. That
// is a file's hash, a symbolic link's target, or "" for anything else.
func SumAt(root *os.Root, name string, mode fs.FileMode) (string, error) {
	if mode.Type() == fs.ModeSymlink {
		target, err := root.Readlink(name)
		return filepath.ToSlash(target), err
	}
	if !mode.IsRegular() {
		return "", nil
	}

	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced it
	if err != nil {
		return "", err
	}
	defer f.Close()
	return SumOf(f)
}

// SumOf returns the hex SHA-256 of contents, as Former.Sum stores it for a file.
func SumOf(contents io.Reader) (string, error) {
	h := sha256.New()
	_, err := io.Copy(h, contents)
	return hex.EncodeToString(h.Sum(nil)), err
}
