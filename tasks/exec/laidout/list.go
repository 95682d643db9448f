package laidout

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// List contains the entries of a packed tree or of a prepared directory. It never changes, so plans
// can share it.
type List struct {
	Entries []Entry
	Apart   []Entry // files that the tree lists without including their contents
}

// The seeds are secret, so nobody can make different contents with the same sum. sumSeed is for
// files that are known by their SHA-256.
var seed, sumSeed = maphash.MakeSeed(), maphash.MakeSeed()

// ContentOf returns the Entry.Content value for a file with the content c.
func ContentOf(c *tasks.Content) uint64 {
	if c.Blob == "" {
		return maphash.Bytes(seed, c.Inline)
	}
	return sumOf(c.Blob, c.Size)
}

func sumOf(parts ...any) uint64 { return maphash.String(seed, fmt.Sprintf("%#v", parts)) }

// ListTree reads a packed tree and lists its entries as if it were unpacked below sub. source
// identifies the tree.
func ListTree(ctx context.Context, from io.Reader, source *tasks.Content, sub string) (*List, error) {
	list := &List{}
	links := map[string][]string{} // the other names of each hard-linked file
	linkExtents := map[string]filetree.Extent{}
	buffer := make([]byte, min(source.Len()+1, 64<<10))

	for r := filetree.NewReaderOfSize(from, source.Len()); ctx.Err() == nil; {
		e, note, err := r.Next()
		switch {
		case err == io.EOF:
			return list, list.addLinks(links, linkExtents)
		case err != nil:
			return nil, err
		case note != "":
			continue
		}

		entry := Entry{Name: path.Join(sub, e.Name), Mode: e.Mode, ModTime: e.ModTime, Bytes: r.DataBytes()}
		if entry.Content, err = contentOf(r, &e, buffer); err != nil {
			return nil, err
		}

		switch {
		case e.Apart: // the tree doesn't include its bytes
			entry.Content = sumOf(ContentOf(source), e.Name)
		case e.Mode.IsRegular() && entry.Bytes != e.Size: // sparse files can have the same bytes at different offsets
			entry.Content = sumOf(entry.Content, e.Size, r.DataRanges())
		}
		entry.list = list
		entry.extent = r.Extent()

		switch {
		case e.Same != "":
			first := path.Join(sub, e.Same)
			links[first] = append(links[first], entry.Name)
			linkExtents[entry.Name] = entry.extent
		case e.Apart:
			list.Apart = append(list.Apart, entry)
		default:
			list.Entries = append(list.Entries, entry)
		}
	}
	return nil, context.Cause(ctx)
}

// contentOf returns the Entry.Content value for the current entry of r. It doesn't read a file that a
// manifest describes.
func contentOf(r *filetree.Reader, e *filetree.Entry, buffer []byte) (uint64, error) {
	if sum, isKnown := r.Sum(); isKnown {
		return maphash.Bytes(sumSeed, sum[:]), nil
	}

	var sum maphash.Hash
	sum.SetSeed(seed)
	sum.WriteString(e.Target)
	_, err := io.CopyBuffer(&sum, r, buffer)
	return sum.Sum64(), err
}

// addLinks adds an entry for each additional name of a hard-linked file.
func (l *List) addLinks(links map[string][]string, extents map[string]filetree.Extent) error {
	var further []Entry
	for _, entries := range [][]Entry{l.Entries, l.Apart} {
		for i := range entries {
			first := &entries[i]
			names := links[first.Name]
			if names == nil || first.Mode.IsDir() {
				continue
			}
			delete(links, first.Name)

			first.Linked = true
			first.Content = sumOf(first.Content, first.Name, names)
			for _, name := range names {
				link := *first
				link.Name = name
				link.Bytes = 0
				link.extent = extents[name]
				further = append(further, link)
			}
		}
	}

	if len(links) > 0 {
		return ErrAmbiguous
	}
	l.Entries = append(l.Entries, further...)
	return nil
}

// ListDir lists the prepared files in dir without reading their contents. version must change
// whenever those contents do. Directories and symbolic links are always listed, and other files
// only if isCopied accepts them.
func ListDir(ctx context.Context, dir, version string, isCopied func(fs.FileInfo) bool) (*List, error) {
	list := &List{}
	firstNames := filetree.Links{}
	isLinked := map[string]bool{}

	err := filepath.Walk(dir, func(at string, info fs.FileInfo, err error) error {
		if err != nil || at == dir {
			return err
		}

		e := Entry{Name: filepath.ToSlash(at[len(dir)+1:]), Mode: info.Mode() & (fs.ModeType | fs.ModePerm), ModTime: info.ModTime(), list: list}
		e.Content = sumOf(version, e.Name)

		switch {
		case info.IsDir(), e.Mode.Type() == fs.ModeSymlink:
		case !isCopied(info):
			return nil
		default:
			e.Bytes = info.Size()
			if first := firstNames.First(info, e.Name); first != "" {
				isLinked[first] = true
				isLinked[e.Name] = true
			}
		}

		list.Entries = append(list.Entries, e)
		return context.Cause(ctx)
	})

	for i := range list.Entries {
		list.Entries[i].Linked = isLinked[list.Entries[i].Name]
	}
	return list, err
}

// Extents returns the positions of the named entries in l's packed tree, in ascending order. Both
// l.Entries and names must be sorted by compare.
func (l *List) Extents(names []string, compare func(a, b string) int) (extents []filetree.Extent) {
	if len(l.Entries) == 0 {
		return nil
	}

	begin, _ := slices.BinarySearchFunc(names, l.Entries[0].Name, compare)
	last := l.Entries[len(l.Entries)-1].Name
	for _, name := range names[begin:] {
		if compare(name, last) > 0 {
			break
		}

		i, found := slices.BinarySearchFunc(l.Entries, name, func(e Entry, name string) int { return compare(e.Name, name) })
		if found {
			extents = append(extents, l.Entries[i].extent)
		}
	}

	sortExtents(extents)
	return extents
}

func sortExtents(extents []filetree.Extent) {
	slices.SortFunc(extents, func(a, b filetree.Extent) int { return cmp.Compare(a.At, b.At) })
}
