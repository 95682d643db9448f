package delivery

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/filename"
)

// returnedMark identifies the symbolic links that came from a task: it is the fractional second of
// their modification time. A link has nowhere else to store a mark, and this one survives when the
// directory is moved, or used from another host.
const returnedMark = 44_201_700 * time.Nanosecond

// isReturnedLink reports whether a file is a symbolic link that a task has returned.
func isReturnedLink(st fs.FileInfo) bool {
	return st.Mode().Type() == fs.ModeSymlink && time.Duration(st.ModTime().Nanosecond()) == returnedMark
}

// markReturned sets a link's time to made, with returnedMark as the fractional second, and reports
// whether the file system stored the mark. Only tests replace it.
var markReturned = func(link string, made time.Time) bool {
	if made.IsZero() {
		made = time.Now()
	}
	setLinkTime(link, made.Truncate(time.Second).Add(returnedMark))

	st, err := os.Lstat(link)
	return err == nil && isReturnedLink(st)
}

// moveLink creates a symbolic link at its destination. It fails if the link would point outside the
// results.
func (d *outputs) moveLink(f *arrival) error {
	dir, err := d.paths.make(f.to.parent())
	if err != nil {
		return err
	}

	target := filetree.WithoutDetours(filepath.FromSlash(f.Target))
	isMarked, err := d.stageLink(f, target)
	if err != nil {
		return err
	}

	// A later delivery would take an unmarked link for the user's own and follow it, along with any
	// links behind it. So check where it finally leads.
	reaches := filepath.Join(dir.real, target)
	if !isMarked {
		reaches = resolveDirectory(reaches)
	}

	contains := func(bound string) bool { return filename.WithinOnHost(reaches, bound) }
	if !filetree.LeadsInside(f.Name, f.Target) || !slices.ContainsFunc(d.linkBounds(dir), contains) {
		return fmt.Errorf("%s: it's a symbolic link to %.200q, which is outside the results; hint: have the task copy the file instead",
			f.to.path, f.Target)
	}

	defer clear(d.paths.known) // the link may replace one on the path to a cached directory
	return d.move(f)
}

// resolveDirectory resolves the symbolic links in a path whose last elements need not exist. The
// path of an existing file that isn't a directory is returned unchanged.
func resolveDirectory(name string) string {
	if st, err := os.Stat(name); err == nil && !st.IsDir() {
		return name
	}

	real, err := filetree.RealPath(name)
	if err == nil || name == filepath.Dir(name) {
		return real
	}
	return filepath.Join(resolveDirectory(filepath.Dir(name)), filepath.Base(name))
}

// linkBounds returns the real paths that a link in dir is allowed to point to or into.
func (d *outputs) linkBounds(dir directory) (bounds []string) {
	add := func(dir, name string) {
		if resolved, err := filetree.RealPath(dir); err == nil {
			bounds = append(bounds, filepath.Join(resolved, name))
		}
	}

	add(d.paths.top, "")
	if filepath.IsAbs(d.plan.Sub) {
		add(d.plan.Sub, "")
	} else {
		add(filepath.Join(d.paths.top, d.plan.Sub), "")
	}
	for _, p := range d.plan.Places {
		add(filepath.Dir(p.Here), filepath.Base(p.Here))
	}
	return append(bounds, dir.linked...)
}
