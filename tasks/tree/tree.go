// Package tree packs directories for tasks.Task.Tree, and unpacks the directories that tasks
// return. A tree is a stream that contains a directory's files, much like a tar archive.
//
// To pack the directory dir under the name "src":
//
//	var packed bytes.Buffer
//	w := tree.NewWriter(&packed)
//	if err := tree.NewPacker(w).Add(dir, "src"); err != nil {
//		return err
//	}
//	if err := w.Close(); err != nil {
//		return err
//	}
//
// To unpack a tree below root, an *os.Root:
//
//	u := tree.NewUnpacker(root)
//	if err := u.Unpack(ctx, &packed, "."); err != nil {
//		return err
//	}
//	return u.Finish()
//
// The names here are part of the stable API. They forward to
// [github.com/scagent/scagent/tasks/store/filetree], which documents their fields and methods.
package tree

import (
	"io"
	"io/fs"
	"os"

	"github.com/scagent/scagent/tasks/store/filetree"
)

type (
	// Entry is a file, a directory or a link in a tree.
	Entry = filetree.Entry
	// Glob finds files by patterns.
	Glob = filetree.Glob
	// Links remembers the files that have several hard links.
	Links = filetree.Links
	// Packer adds files and directories to a tree.
	Packer = filetree.Packer
	// PathError is an error that concerns one entry of a tree.
	PathError = filetree.PathError
	// Reader reads the entries of a tree.
	Reader = filetree.Reader
	// Unpacker writes the entries of a tree to a directory.
	Unpacker = filetree.Unpacker
	// Writer writes the entries of a tree.
	Writer = filetree.Writer
)

// ParentMode is the mode of a directory that has no entry of its own.
const ParentMode = filetree.ParentMode

// ErrBad is the error for a stream that is not a tree.
var ErrBad = filetree.ErrBad

// NewPacker returns a Packer that adds to w.
func NewPacker(w *Writer) *Packer { return filetree.NewPacker(w) }

// NewReader returns a Reader of the tree in r.
func NewReader(r io.Reader) *Reader { return filetree.NewReader(r) }

// NewUnpacker returns an Unpacker that writes below root.
func NewUnpacker(root *os.Root) *Unpacker { return filetree.NewUnpacker(root) }

// NewWriter returns a Writer of a tree to w.
func NewWriter(w io.Writer) *Writer { return filetree.NewWriter(w) }

// Excluded reports whether one of the patterns, written as for Packer.Exclude, matches a file.
// below is the file's path relative to the packed directory.
func Excluded(patterns []string, below string) bool { return filetree.Excluded(patterns, below) }

// HasHoles reports whether a file is sparse, meaning that it uses less disk space than its size. It
// always returns false on systems other than Linux.
func HasHoles(st os.FileInfo) bool { return filetree.HasHoles(st) }

// IsPattern reports whether a path, or one element of a path, contains glob characters.
func IsPattern(name string) bool { return filetree.IsPattern(name) }

// LeadsInside reports whether a symbolic link called name, with the given target, points inside the
// directory to which name is relative. It doesn't access the file system.
func LeadsInside(name, target string) bool { return filetree.LeadsInside(name, target) }

// Linked reports whether a file has more than one hard link. It returns false for directories, and
// on systems other than Unix.
func Linked(st fs.FileInfo) bool { return filetree.Linked(st) }

// Matched returns the length of the first prefix of the path name that matches one of the patterns.
// The prefix is the file itself or a directory above it. If nothing matches, Matched returns
// len(name).
func Matched(patterns []string, name string) int { return filetree.Matched(patterns, name) }

// Matches reports whether pattern matches the path name, or a directory above it.
func Matches(pattern, name string) bool { return filetree.Matches(pattern, name) }

// MkdirAll creates dir and its parents below root with exactly the mode ParentMode, whatever the
// umask. It doesn't change existing directories.
func MkdirAll(root *os.Root, dir string) error { return filetree.MkdirAll(root, dir) }
