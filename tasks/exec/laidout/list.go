package laidout

import (
	"context"
	"fmt"
	"hash/maphash"
	"io"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"weak"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// List has the entries of a tree or of a prepared directory. It is constant, so plans share it.
type List struct {
	Entries []Entry
	Apart   []Entry // files of a tree whose contents are not in it
}

// seed is secret, so nobody can make different contents with the same sum.
var seed = maphash.MakeSeed()

// ContentOf returns Entry.Content for the content of a task.
func ContentOf(c *tasks.Content) uint64 {
	if c.Blob == "" {
		return maphash.Bytes(seed, c.Inline)
	}
	return sumOf(c.Blob, c.Size)
}

func sumOf(parts ...any) uint64 { return maphash.String(seed, fmt.Sprintf("%#v", parts)) }

// ListTree reads a tree that is unpacked below sub. source identifies the tree.
func ListTree(ctx context.Context, from io.Reader, source *tasks.Content, sub string) (*List, error) {
	list := &List{}
	links := map[string][]string{} // the further names of files
	buffer := make([]byte, min(source.Len()+1, 64<<10))

	for r := tree.NewReaderOfSize(from, source.Len()); ctx.Err() == nil; {
		e, note, err := r.Next()
		switch {
		case err == io.EOF:
			return list, list.addLinks(links)
		case err != nil:
			return nil, err
		case note != "":
			continue
		}

		var sum maphash.Hash
		sum.SetSeed(seed)
		sum.WriteString(e.Target)
		n, err := io.CopyBuffer(&sum, r, buffer)
		if err != nil {
			return nil, err
		}
		if hasHoles := e.Mode.IsRegular() && n != e.Size; hasHoles { // their places are only in the tree
			maphash.WriteComparable(&sum, ContentOf(source))
		}

		entry := Entry{Name: path.Join(sub, e.Name), Mode: e.Mode, ModTime: e.ModTime, Bytes: n, Content: sum.Sum64()}
		switch {
		case e.Same != "":
			first := path.Join(sub, e.Same)
			links[first] = append(links[first], entry.Name)
		case e.Apart:
			list.Apart = append(list.Apart, entry)
		default:
			list.Entries = append(list.Entries, entry)
		}
	}
	return nil, context.Cause(ctx)
}

// addLinks adds the further names of files.
func (l *List) addLinks(links map[string][]string) error {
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
				further = append(further, Entry{Name: name, Mode: first.Mode, ModTime: first.ModTime, Content: first.Content, Linked: true})
			}
		}
	}

	if len(links) > 0 {
		return ErrAmbiguous
	}
	l.Entries = append(l.Entries, further...)
	return nil
}

// ListDir lists prepared files without reading them. version must change with their contents. isCopied selects the files.
func ListDir(ctx context.Context, dir, version string, isCopied func(fs.FileInfo) bool) (*List, error) {
	list := &List{}
	content := sumOf(version)
	firstNames := tree.Links{}
	isLinked := map[string]bool{}

	err := filepath.Walk(dir, func(at string, info fs.FileInfo, err error) error {
		if err != nil || at == dir {
			return err
		}

		e := Entry{Name: filepath.ToSlash(at[len(dir)+1:]), Mode: info.Mode() & (fs.ModeType | fs.ModePerm), ModTime: info.ModTime(), Content: content}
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

// listKey names a list. Masters share none, because a worker does not check each hash that a master names.
type listKey struct{ master, source string }

// List returns the list of a source. It calls read unless a plan still has that list.
func (c *Cache) List(job Job, source string, read func() (*List, error)) (*List, error) {
	key := listKey{job.Master, source}

	c.mu.Lock()
	list := c.lists[key].Value()
	c.mu.Unlock()
	if list != nil {
		return list, nil
	}

	list, err := read()
	if err != nil {
		return nil, err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.lists, func(_ listKey, p weak.Pointer[List]) bool { return p.Value() == nil })
	c.lists[key] = weak.Make(list)
	return list, nil
}
