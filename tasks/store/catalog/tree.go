package catalog

import (
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
)

// maxLinks is how many symbolic links a path may have, as in Linux.
const maxLinks = 40

// Load fetches the bytes of a catalog, and must verify them against their hash.
type Load func(Packed) ([]byte, error)

// Node is an entry in the merged tree of a snapshot's sections. If several sections have an entry with
// the same path, the first one wins, except that directories are merged. A Node is safe for
// concurrent use.
type Node struct {
	*Entry
	Parent *Node // the root is its own parent

	sources  []source // this entry in each section that contributes to it; Entry is from the first
	children atomic.Pointer[[]*Node]
}

// source is an entry of one section.
type source struct {
	*Entry
	section *Section
}

// Root returns the root directory of the snapshot.
func (l *Listing) Root() (*Node, error) {
	root := &Node{Entry: &Entry{Mode: fs.ModeDir | 0o755}}
	root.Parent = root

	for i := range l.Sections {
		entries, err := Decode(l.Sections[i].Top)
		if err != nil {
			return nil, err
		}
		root.sources = append(root.sources, source{&Entry{Mode: root.Mode, Children: entries}, &l.Sections[i]})
	}
	return root, nil
}

// Data returns the content of a file.
func (n *Node) Data() Packed { return n.sources[0].section.Locate(&n.Content) }

// Children returns the entries of a directory, sorted by name. No lock is held during load, so each caller can wait in its own way.
func (n *Node) Children(load Load) ([]*Node, error) {
	if known := n.children.Load(); known != nil {
		return *known, nil
	}

	byName := map[string]*Node{}
	for _, s := range n.sources {
		entries, err := s.section.EntriesOf(s.Entry, load)
		if err != nil {
			return nil, err
		}

		for i := range entries {
			next := source{&entries[i], s.section}
			switch child := byName[next.Name]; {
			case child == nil:
				byName[next.Name] = &Node{Entry: next.Entry, Parent: n, sources: []source{next}}
			case child.Mode.IsDir() && next.Mode.IsDir():
				child.sources = append(child.sources, next)
			}
		}
	}

	children := slices.SortedFunc(maps.Values(byName), func(a, b *Node) int { return strings.Compare(a.Name, b.Name) })
	n.children.CompareAndSwap(nil, &children)
	return *n.children.Load(), nil
}

// EntriesOf returns the entries in a directory of the section.
func (p *Section) EntriesOf(dir *Entry, load Load) ([]Entry, error) {
	if !dir.IsNested() {
		return dir.Children, nil
	}

	b, err := load(p.Locate(&dir.Content))
	if err != nil {
		return nil, err
	}
	return Decode(b)
}

// Child returns the entry with the given name in the directory n, or nil if there is none.
func (n *Node) Child(name string, load Load) (*Node, error) {
	children, err := n.Children(load)
	at, found := slices.BinarySearchFunc(children, name, func(c *Node, name string) int { return strings.Compare(c.Name, name) })
	if !found {
		return nil, err
	}
	return children[at], nil
}

// Resolve looks up path, following symbolic links, and returns nil if it doesn't exist. A relative
// path starts at the directory n.
func (n *Node) Resolve(path string, load Load) (_ *Node, err error) {
	var rest []string
	follow := func(path string) {
		for strings.HasPrefix(path, "/") && n.Parent != n {
			n = n.Parent
		}
		rest = append(strings.Split(path, "/"), rest...)
	}

	follow(path)
	for links := 0; len(rest) > 0; {
		name := rest[0]
		rest = rest[1:]

		switch name {
		case "", ".":
			continue
		case "..":
			n = n.Parent
			continue
		}

		if n, err = n.Child(name, load); n == nil || links > maxLinks {
			return nil, err
		}
		if target := n.Target; target != "" {
			links++
			n = n.Parent
			follow(target)
		}
	}
	return n, nil
}
