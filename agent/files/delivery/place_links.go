package delivery

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/tasks/syntax/filename"
)

// returnedMark is the fraction of a second in the time of each symbolic link that a task has returned. A link has no
// other place for a mark, and this one stays when the directory is moved, or used from another host.
const returnedMark = 44_201_700 * time.Nanosecond

// isReturnedLink reports whether a file is a symbolic link that a task has returned.
func isReturnedLink(st fs.FileInfo) bool {
	return st.Mode().Type() == fs.ModeSymlink && time.Duration(st.ModTime().Nanosecond()) == returnedMark
}

// markReturned marks a link whose time is made, and reports whether the file system has stored the mark. Only tests
// replace it.
var markReturned = func(link string, made time.Time) bool {
	if made.IsZero() {
		made = time.Now()
	}
	setLinkTime(link, made.Truncate(time.Second).Add(returnedMark))

	st, err := os.Lstat(link)
	return err == nil && isReturnedLink(st)
}

// moveLink makes a symbolic link at its destination, unless it would lead away from the results.
func (d *outputs) moveLink(f *arrival) error {
	dir, err := d.paths.make(f.to.parent())
	if err != nil {
		return err
	}

	target := tree.WithoutDetours(filepath.FromSlash(f.Target))
	isMarked, err := d.stageLink(f, target)
	if err != nil {
		return err
	}

	// Without the mark, a later run would follow the link, and all links behind it.
	reaches := filepath.Join(dir.real, target)
	if !isMarked {
		reaches = resolveDirectory(reaches)
	}

	contains := func(bound string) bool { return filename.WithinOnHost(reaches, bound) }
	if !tree.LeadsInside(f.Name, f.Target) || !slices.ContainsFunc(d.linkBounds(dir), contains) {
		return fmt.Errorf("%s: it's a symbolic link to %.200q, which is outside the results; hint: have the task copy the file instead",
			f.to.path, f.Target)
	}

	defer clear(d.paths.known) // the link may replace one on the way to them
	return d.move(f)
}

// resolveDirectory returns a path without the links on its way, unless it is a file. Its last elements need not exist.
func resolveDirectory(name string) string {
	if st, err := os.Stat(name); err == nil && !st.IsDir() {
		return name
	}

	real, err := tree.RealPath(name)
	if err == nil || name == filepath.Dir(name) {
		return real
	}
	return filepath.Join(resolveDirectory(filepath.Dir(name)), filepath.Base(name))
}

// linkBounds returns the real paths at or below which the target of a link in dir may be.
func (d *outputs) linkBounds(dir directory) (bounds []string) {
	add := func(dir, name string) {
		if resolved, err := tree.RealPath(dir); err == nil {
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
