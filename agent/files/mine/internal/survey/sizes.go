package survey

import (
	"cmp"
	"slices"

	"github.com/scagent/scagent/tasks/store/catalog"
)

// Bytes returns the size of a file, or of the files below a directory.
func (e *Entry) Bytes() int64 {
	bytes := e.Size
	for _, child := range e.Children {
		bytes += child.Bytes()
	}
	return bytes
}

// Bytes returns the size of all files.
func (s *Survey) Bytes() (bytes int64) {
	for _, p := range s.Sections {
		bytes += p.Root.Bytes()
	}
	return bytes
}

// sizedDir is a directory or a file that may be one of the largest.
type sizedDir struct {
	catalog.DirSize
	entry *Entry
}

// Largest returns up to count of the largest directories, as candidates for the user to exclude. A
// directory is replaced by its subdirectories if one of them holds more than a tenth of the
// snapshot, so the result lists /usr/lib/llvm rather than /usr.
func (s *Survey) Largest(count int) (largest []catalog.DirSize) {
	tenth := s.Bytes() / 10

	var open []sizedDir
	for _, p := range s.Sections {
		if p.Path != "/" {
			top := p.Root.dirAt(p.Path)
			open = append(open, sizedDir{catalog.DirSize{Path: p.Path, Bytes: top.Bytes()}, top})
		}
	}

	for len(open) > 0 {
		dir := open[0]
		open = open[1:]

		inside := dirsIn(dir)
		if slices.ContainsFunc(inside, func(d sizedDir) bool { return d.Bytes > tenth }) {
			open = append(open, inside...)
		} else {
			largest = append(largest, dir.DirSize)
		}
	}

	slices.SortStableFunc(largest, func(a, b catalog.DirSize) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return largest[:min(count, len(largest))]
}

func dirsIn(dir sizedDir) (dirs []sizedDir) {
	for _, e := range dir.entry.Children {
		if e.Mode.IsDir() {
			dirs = append(dirs, sizedDir{catalog.DirSize{Path: dir.Path + "/" + e.Name, Bytes: e.Bytes()}, e})
		}
	}
	return dirs
}
