package workdir

import (
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/changes"
)

// These limit the search for files that a task has created or changed, so that its cost doesn't
// depend on the size of the directory. New files are found by name, and changed files by size and
// time. A cached directory is compared in full instead (noteTraces).
const (
	maxListedDirs    = 32
	maxListedEntries = taskfs.MaxListedEntries
)

// listing records the entries in the top levels of a directory tree, by name.
type listing map[string]listed

type listed struct {
	changes.Stamp
	isUnread bool // a directory that may have further entries
}

func stampOfEntry(e fs.DirEntry) changes.Stamp {
	info, _ := e.Info() // can't fail, because topWalk has already read it
	return changes.StampOf(info)
}

// listBeforeProgram returns the files that a task begins with.
func (d *Dir) listBeforeProgram(t *tasks.Task) listing {
	beginsEmpty := !hasInputs(t) && d.view == nil && t.URL == ""
	if beginsEmpty {
		return nil
	}

	before := listing{".": {isUnread: true}}
	for w := d.walkTop(); w.hasNext(); {
		dir, entries, isWhole := w.next()
		if !isWhole {
			continue
		}

		before[dir] = listed{}
		for _, e := range entries {
			name := path.Join(dir, e.Name())
			before[name] = listed{Stamp: stampOfEntry(e), isUnread: e.IsDir()}
			if e.IsDir() {
				w.add(name)
			}
		}
	}
	return before
}

// firstNewFile returns the name of a file that the program of s has made or changed, or "" if it finds none.
func (d *Dir) firstNewFile(t *tasks.Task, s *process.Spec, before listing) string {
	if before["."].isUnread || d.spare != nil && d.spare.unchanged() {
		return ""
	}

	for w := d.walkTop(); w.hasNext(); {
		dir, entries, _ := w.next()
		for _, e := range entries {
			name := path.Join(dir, e.Name())
			earlier, existed := before[name]

			switch {
			case earlier.isUnread, isCheckpointPath(t, name):
			case e.IsDir():
				w.add(name)
			case !e.Type().IsRegular():
			case existed && !earlier.HasSameSizeAndTime(stampOfEntry(e)), !existed && !d.isInLowerLayer(s, name):
				return name
			}
		}
	}
	return ""
}

func isCheckpointPath(t *tasks.Task, name string) bool {
	return t.Checkpoint != nil && slices.ContainsFunc(t.Checkpoint.Paths, func(p string) bool {
		p = path.Clean(p)
		return strings.HasPrefix(name+"/", p+"/") || p == "."
	})
}

// topWalk reads directories in the order in which they were added, up to the limits.
type topWalk struct {
	root          *os.Root
	layout        *layout
	unlisted      string // a name to skip, from Dir.unlisted
	queue         []string
	dirs, entries int // read so far
}

// walkTop returns a walk that begins with d. It is empty if d cannot be opened.
func (d *Dir) walkTop() *topWalk {
	root, err := d.open()
	if err != nil {
		return &topWalk{}
	}
	return &topWalk{root: root, layout: d.layout, unlisted: d.unlisted, queue: []string{"."}}
}

func (w *topWalk) add(dir string) { w.queue = append(w.queue, dir) }

func (w *topWalk) hasNext() bool {
	return len(w.queue) > 0 && w.dirs < maxListedDirs && w.entries < maxListedEntries
}

// next returns the sorted entries of the next directory, without byproducts and the files of a laid-out directory.
func (w *topWalk) next() (dir string, entries []fs.DirEntry, isWhole bool) {
	dir = w.queue[0]
	w.queue = w.queue[1:]
	w.dirs++

	f, err := w.root.Open(dir + "/.") // with the dot, opening a pipe fails and does not block
	if err != nil {
		return dir, nil, false
	}
	defer f.Close()

	names, err := f.Readdirnames(maxListedEntries - w.entries)
	w.entries += len(names)
	isWhole = err == io.EOF || err == nil && w.entries < maxListedEntries

	for _, name := range names {
		if isByproduct(name) {
			continue
		}

		name = path.Join(dir, name)
		if name == w.unlisted || w.layout.hasFile(name) {
			continue
		}
		if info, err := w.root.Lstat(name); err == nil {
			entries = append(entries, fs.FileInfoToDirEntry(info))
		}
	}

	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return dir, entries, isWhole
}

// isByproduct reports whether an entry is unlikely to be a result. Hidden names include TMPDIR and the caches in HOME.
func isByproduct(name string) bool {
	return strings.HasPrefix(name, ".") || name == project.BytecodeCache
}
