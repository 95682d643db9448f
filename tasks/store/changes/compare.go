package changes

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"
)

// Kind says how an entry differs from its record.
type Kind uint8

// The kinds of changes.
const (
	Created Kind = iota + 1 // the entries of a new directory are not listed
	Changed                 // also a file that was rewritten with the same contents, or got another hard link
	Removed                 // the entries of a removed directory are listed too
	Touched                 // a directory differs only in its modification time
)

// Change is a difference between a directory and its snapshot.
type Change struct {
	Name string
	Kind Kind
}

// Compare returns the changes, sorted by name. No process may write in the directory meanwhile. It follows no symbolic link.
func (s *Snapshot) Compare(root *os.Root) ([]Change, error) {
	s.watch.drain(true)
	if s.watch.isIdle() {
		return nil, nil
	}

	c := &comparison{Snapshot: s, root: root}
	c.passes++
	if s.isLive() {
		c.now = time.Now().Add(-Tick) // the package's Now would cause an event
		s.watch.suspectWritable(root)
	} else {
		var err error
		if c.now, err = Now(root); err != nil {
			return nil, err
		}
	}

	if err := c.compareSuspects(root); err != nil {
		if err := c.scan(); err != nil {
			s.Close()
			return nil, err
		}
	}

	if w := s.watch; w != nil {
		for _, change := range c.found {
			w.suspects[change.Name] = true
		}
		w.drain(false)
	}

	slices.SortFunc(c.found, func(a, b Change) int { return strings.Compare(a.Name, b.Name) })
	return c.found, nil
}

type comparison struct {
	*Snapshot
	root  *os.Root
	now   time.Time // when the comparison began
	found []Change
}

func (c *comparison) add(name string, kind Kind) { c.found = append(c.found, Change{name, kind}) }

// scan compares all entries.
func (c *comparison) scan() error {
	c.found = nil
	c.scans++
	c.passes++
	if w := c.watch; w != nil {
		w.hasDoubt = false
		clear(w.suspects)
	}

	top, err := c.root.Lstat(".")
	if err != nil {
		return err
	}
	if err := c.visit(c.root, ".", top); err != nil {
		return err
	}

	for name, r := range c.records {
		if r.seenIn != c.passes {
			c.add(name, Removed)
		}
	}
	return nil
}

// visit compares an entry of parent, and everything below it, with the snapshot.
func (c *comparison) visit(parent *os.Root, name string, info fs.FileInfo) error {
	if c.skips(name) {
		return nil
	}

	c.compareEntry(parent, name, info)
	if !info.IsDir() || !c.IsDir(name) {
		return nil
	}

	c.startWatching(c.root, name, c.records[name]) // it may have been removed and made again
	return c.visitEntries(parent, name)
}

// compareEntry compares a single entry of parent with its record. It doesn't descend into
// directories.
func (c *comparison) compareEntry(parent *os.Root, name string, info fs.FileInfo) {
	c.watch.noteRead()

	r := c.records[name]
	if r == nil {
		c.add(name, Created)
		return
	}
	r.seenIn = c.passes
	if c.isLive() && name == "." {
		return
	}

	present := stateOf(info)
	if info.IsDir() && r.state.mode.IsDir() {
		present.modified = r.state.modified
	}

	if present != r.state || !r.hasSumOf(parent, name) {
		c.add(name, Changed)
		return
	}
	r.mayBeWritten = false

	switch {
	case info.ModTime().UnixNano() != r.state.modified && !c.isLive():
		c.add(name, Touched)
	case !c.needsSum(r, c.now):
		r.sum = 0
	default:
		r.isQuiet = c.isLive() && !c.trustsTimes
	}
}

func (r *record) hasSumOf(parent *os.Root, name string) bool {
	if r.sum == 0 || r.isQuiet {
		return true
	}

	sum, err := sumOf(parent, path.Base(name), r.state.mode)
	return err == nil && sum == r.sum
}

func (c *comparison) visitEntries(parent *os.Root, name string) error {
	dir, err := openDir(parent, path.Base(name))
	if err != nil {
		return err
	}
	defer dir.Close()

	entries, err := readDir(dir)
	if err != nil {
		return err
	}

	prefix := strings.TrimPrefix(name+"/", "./")
	for _, info := range entries {
		if err := c.visit(dir, prefix+info.Name(), info); err != nil {
			return err
		}
	}
	return nil
}

func readDir(dir *os.Root) ([]fs.FileInfo, error) {
	f, err := dir.Open(".")
	if err != nil {
		return nil, err
	}
	defer f.Close()

	return f.Readdir(-1)
}
