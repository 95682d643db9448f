package filetree

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Links detects hard links. It maps each file that has several names to the first name under which
// it was seen.
type Links map[inode]string

// First returns the name under which the same file was passed to an earlier call. If this is the
// first time, it remembers name and returns "".
func (l Links) First(st fs.FileInfo, name string) string {
	id := linked(st)
	if id == (inode{}) {
		return ""
	}
	first := l[id]
	if first == "" {
		l[id] = name
	}
	return first
}

// Has reports whether a file with several hard links was passed to First.
func (l Links) Has(st fs.FileInfo) bool { return l[linked(st)] != "" }

// LinkCounts counts the names under which files with several hard links were seen.
type LinkCounts map[inode]uint64

// Add counts one name of a file.
func (c LinkCounts) Add(st fs.FileInfo) { c[linked(st)]++ }

// HasAll reports whether every name of a file with several hard links was counted.
func (c LinkCounts) HasAll(st fs.FileInfo) bool { return Linked(st) && c[linked(st)] == linkCount(st) }

// Linked reports whether a file has more than one hard link.
func Linked(st fs.FileInfo) bool { return linked(st) != inode{} }

// Packer adds files and directories of this host to a tree.
type Packer struct {
	// CopyOutside packs the target of a symbolic link in place of the link if the target
	// is outside of the packed directory.
	CopyOutside bool
	// Exclude lists patterns, as in path.Match, for files to leave out. A pattern that contains a
	// slash, other than at its end, is matched against the path below the packed directory. Any
	// other pattern is matched against the base name.
	Exclude []string
	// Note receives a one-line message for each file that is left out because of its type, or that
	// couldn't be packed exactly as it is.
	Note func(string)
	// Apart, if not nil, reports whether the caller sends a file's content separately. The tree
	// then contains only the file's metadata.
	Apart func(path, name string, st fs.FileInfo) bool
	// OutsideLink, if not nil, gets the path of each packed link that leads out of its directory.
	OutsideLink func(path string)
	// Skip, if not nil, reports whether a file must be left out of the tree. Note isn't called for
	// such files.
	Skip func(path, name string) bool

	w     *Writer
	list  func(e *Entry, path string, st fs.FileInfo) // set by NewLister
	seen  Links
	above []fs.FileInfo // the directories above the current file
}

// NewPacker returns a Packer that adds to w.
func NewPacker(w *Writer) *Packer { return &Packer{w: w, seen: Links{}} }

// NewLister returns a Packer that opens no file, and passes the entries to list instead of packing
// them. path and st are set for the files whose data belongs into the tree.
func NewLister(list func(e *Entry, path string, st fs.FileInfo)) *Packer {
	return &Packer{list: list, seen: Links{}}
}

// put adds an entry without data.
func (p *Packer) put(e *Entry) error {
	if p.list == nil {
		return p.w.Add(e)
	}
	p.list(e, "", nil)
	return nil
}

// Add adds a file, or a directory with everything below it, to the tree under name, where "." is
// the top of the tree. If file is a symbolic link, Add adds its target. It follows links below file
// only as CopyOutside describes. Entries that are removed meanwhile are skipped, but the directory
// itself must stay in place.
func (p *Packer) Add(file, name string) error {
	st, err := StatBefore(file)
	if err != nil {
		return err
	}

	if !st.IsDir() {
		return p.add(file, ".", name, st)
	}
	defer pin(file)()

	if err := CheckDotDot(file); err != nil {
		return err
	}
	if err := p.add(file, ".", name, st); err != nil {
		return err
	}
	return CheckInPlace(file, st)
}

// CheckDotDot rejects a directory's path if ".." follows a symbolic link in it. filepath.Join removes both, so the entries
// would be looked up in a different directory. Paths that don't lead to a directory are accepted.
func CheckDotDot(dir string) error {
	if !slices.Contains(strings.Split(filepath.ToSlash(dir), "/"), "..") {
		return nil
	}

	st, err := os.Stat(dir)
	if err != nil || !st.IsDir() {
		return nil
	}
	if cleaned, err := os.Stat(filepath.Clean(dir)); err == nil && os.SameFile(st, cleaned) {
		return nil
	}

	resolved, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return fmt.Errorf("resolve %s: %w", dir, err)
	}
	return fmt.Errorf("%s has \"..\" after a symbolic link; hint: use %s instead", dir, resolved)
}

// kinds describes the kinds of files that a tree cannot have.
var kinds = map[fs.FileMode]string{
	fs.ModeNamedPipe:                  "a named pipe",
	fs.ModeSocket:                     "a socket",
	fs.ModeDevice:                     "a device",
	fs.ModeDevice | fs.ModeCharDevice: "a device",
}

// add adds file to the tree. below is its path relative to the packed directory, and top is that
// directory's name in the tree.
func (p *Packer) add(file, below, top string, st fs.FileInfo) error {
	e := &Entry{
		Name:    path.Join(top, below),
		Mode:    st.Mode() & (fs.ModeType | fs.ModePerm),
		ModTime: st.ModTime(),
		Size:    st.Size(),
	}

	switch e.Mode.Type() {
	case 0:
		return p.file(file, e, st)
	case fs.ModeDir:
		return p.dir(file, below, top, e, st)
	case fs.ModeSymlink:
		return p.link(file, below, top, e)
	}
	p.Note(fmt.Sprintf("skipped %s: it is %s", file, cmp.Or(kinds[e.Mode.Type()], "not a regular file")))
	return nil
}

func (p *Packer) dir(file, below, top string, e *Entry, st fs.FileInfo) error {
	if e.Name != "." {
		if err := p.put(e); err != nil {
			return err
		}
	}

	entries, err := os.ReadDir(file)
	if err != nil {
		return err
	}

	p.above = append(p.above, st)
	defer func() { p.above = p.above[:len(p.above)-1] }()

	for _, d := range entries {
		name := path.Join(below, d.Name())
		child := filepath.Join(file, d.Name())
		if Excluded(p.Exclude, name) {
			continue
		}
		if p.Skip != nil && p.Skip(child, path.Join(top, name)) {
			continue
		}

		st, err := d.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}

		if err := p.add(child, name, top, st); err != nil && !wasRemoved(child, st, err) {
			return err
		}
	}
	return nil
}

// wasRemoved reports whether err means that a file was removed just before it could be read, so that the tree can do without it.
// That doesn't apply to a file with several names, because the entries for its other names would refer to this one.
func wasRemoved(file string, st fs.FileInfo, err error) bool {
	var failed *fs.PathError
	return errors.As(err, &failed) && failed.Path == file && errors.Is(failed, fs.ErrNotExist) && (st.IsDir() || !Linked(st))
}

// Excluded reports whether one of the patterns excludes a file, by the rules of Packer.Exclude.
// below is the file's path relative to the packed directory.
func Excluded(patterns []string, below string) bool {
	for _, x := range patterns {
		what := path.Base(below)
		x = strings.TrimSuffix(x, "/")
		if strings.Contains(x, "/") {
			x = strings.TrimPrefix(x, "/")
			what = below
		}

		if ok, _ := path.Match(x, what); ok { // there is no error: the caller has checked the patterns
			return true
		}
	}
	return false
}

func (p *Packer) link(file, below, top string, e *Entry) error {
	target, err := os.Readlink(file)
	if err != nil {
		return err
	}
	e.Target = filepath.ToSlash(target)
	if LeadsInside(below, e.Target) {
		return p.put(e)
	}

	if p.CopyOutside {
		st, err := os.Stat(file)
		if err == nil && !p.isAbove(st) {
			return p.add(file, below, top, st)
		}
	}
	if p.OutsideLink != nil {
		p.OutsideLink(file)
	}
	p.Note(fmt.Sprintf("%s was uploaded as a symbolic link, because its target %s is outside the directory", file, target))
	return p.put(e)
}

// isAbove reports whether st is one of the directories above the current file. Copying such a
// directory would recurse forever.
func (p *Packer) isAbove(st fs.FileInfo) bool {
	return slices.ContainsFunc(p.above, func(dir fs.FileInfo) bool { return os.SameFile(dir, st) })
}

func (p *Packer) file(file string, e *Entry, st fs.FileInfo) error {
	e.Mode = InputMode(file, e.Mode)
	e.Same = p.seen.First(st, e.Name)
	if e.Same == "" && p.Apart != nil {
		e.Apart = p.Apart(file, e.Name, st)
	}
	if e.Same != "" || e.Apart {
		return p.put(e)
	}
	if p.list != nil {
		p.list(e, file, st)
		return nil
	}

	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced it
	if err != nil {
		return err
	}
	defer f.Close()

	now, err := f.Stat()
	if err != nil {
		return err
	}
	if !now.Mode().IsRegular() {
		return fmt.Errorf("%s was replaced while it was being read", file)
	}

	e.Size = now.Size()
	isShorter, err := p.w.File(e, f)
	switch {
	case isShorter:
		p.Note(fmt.Sprintf("%s shrank while it was being read, so it is padded with zeros", file))
	case WrittenSince(f, now):
		p.Note(ChangedText(file))
	}
	return err
}
