package filetree

import (
	"io"
	"path"
	"slices"
)

// Selection is the list of patterns that choose which files a fetch downloads. An invalid pattern
// selects only the file or directory whose path equals it.
type Selection []string

// Has reports whether any pattern matches name, its last element, or a directory above it. An empty
// Selection matches every name.
func (s Selection) Has(name string) bool {
	return len(s) == 0 || slices.ContainsFunc(s, func(pattern string) bool {
		whole, _ := path.Match(pattern, name)
		last, _ := path.Match(pattern, path.Base(name))
		return whole || last || pattern == name || matchesParent(pattern, name)
	})
}

func matchesParent(pattern, name string) bool {
	for dir := path.Dir(name); dir != path.Dir(dir); dir = path.Dir(dir) {
		if matches, _ := path.Match(path.Clean(pattern), dir); matches || path.Clean(pattern) == dir {
			return true
		}
	}
	return false
}

// Copy copies a tree with all its entries and notes, but includes only the file data that the
// selected entries need. The other files are marked as Entry.Apart.
func (s Selection) Copy(to io.Writer, from io.ReadSeeker) error {
	linked, err := s.linkedFiles(from)
	if err != nil {
		return err
	}
	if _, err := from.Seek(0, io.SeekStart); err != nil {
		return err
	}

	w := NewWriter(to)
	for r := NewReader(from); ; {
		e, note, err := r.Next()
		name := path.Clean(e.Name)

		switch {
		case err == io.EOF:
			return w.Close()
		case err != nil:
		case note != "":
			err = w.NoteOn(&e, note)
		case !e.Mode.IsRegular() || e.Same != "" || s.Has(name) || linked[name]:
			err = copyEntry(w, r, &e)
		default:
			e.Apart = true
			err = w.Add(&e)
		}
		if err != nil {
			return err
		}
	}
}

// linkedFiles returns the files to which a selected entry is a hard link.
func (s Selection) linkedFiles(from io.Reader) (map[string]bool, error) {
	linked := map[string]bool{}
	for r := NewReader(from); ; {
		switch e, _, err := r.Next(); {
		case err == io.EOF:
			return linked, nil
		case err != nil:
			return nil, err
		case e.Same != "" && s.Has(path.Clean(e.Name)):
			linked[path.Clean(e.Same)] = true
		}
	}
}
