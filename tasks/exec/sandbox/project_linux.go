package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/syntax/filename"
)

// ProbeProject checks whether a project can be mounted at p.Paths for u, by mounting an empty
// directory that it creates in dir. It returns nil if that works.
func ProbeProject(dir string, u *User, p Project) *Unavailable {
	empty, err := os.MkdirTemp(dir, ".probe-")
	if err != nil {
		return explain(err, host{})
	}
	defer os.Remove(empty)
	os.Chmod(empty, 0o755) // if this fails, the user cannot enter it

	p.Sub = filepath.Base(empty)
	b := &Box{Dir: dir, Project: &p}
	defer b.Close()

	err = withOwnHelper(func(r *Request) error {
		r.User = u
		_, err := b.Start(r)
		return err
	})

	var ofPath *HostDirError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &ofPath):
		return &Unavailable{Reason: ofPath.Reason, Err: err}
	}

	h := inspectHost(dir)
	h.fileSystem = "" // it matters only for overlays
	return explain(err, h)
}

// enterCopy mounts Project.Copy and Project.Shared.
func (o *order) enterCopy() (merged *os.File, err error) {
	p := o.Box.Project
	if p.Copy != "" && p.Copy != o.Box.Dir {
		err = bind(p.Copy, o.Box.Dir, noRightsAttr)
	}
	if err != nil || p.Shared == "" {
		return nil, err
	}

	// An earlier program of the task could have put a link there.
	at := path.Join(o.Box.Dir, path.Base(p.Shared))
	if info, err := os.Lstat(at); err != nil || !info.IsDir() {
		return nil, &fs.PathError{Op: "mount", Path: at, Err: unix.ENOTDIR}
	}
	return nil, bind(p.Shared, at, noRightsAttr|unix.MOUNT_ATTR_RDONLY)
}

// showProject mounts the Project of the Box. In an image it runs after the pivot.
func (o *order) showProject() error {
	p := o.Box.Project

	umask := unix.Umask(0)
	if own, err := strconv.ParseUint(p.Umask, 8, 9); err == nil {
		umask = int(own)
	}
	defer unix.Umask(umask)

	// Don't follow a symlink here. The parent directory belongs to the task's user, who could have
	// put one there.
	source, err := os.OpenFile(path.Join(o.Box.Inside(), p.Sub), unix.O_PATH|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer source.Close()

	// Make all clones first, because replacing the root with a stand-in detaches the source.
	var clones []*os.File
	for range p.Paths {
		clone, err := cloneMount(descriptorPath(int(source.Fd())), noRightsAttr)
		if err != nil {
			return err
		}
		defer clone.Close()
		clones = append(clones, clone)
	}

	if err := o.hideWorkTrees(); err != nil {
		return err
	}

	var shown []string
	for i, name := range p.Paths {
		to := o.locate(name)
		if slices.ContainsFunc(shown, to.overlaps) {
			continue
		}

		if err := o.showAt(to, clones[i]); err != nil {
			return (&HostDir{Name: name}).Failure(err)
		}
		shown = append(shown, to.path())
	}
	return nil
}

// location is a path, split into the part that the task's user can reach and the rest.
type location struct {
	dir      string   // the leading part, which exists; symlinks are resolved
	missing  []string // the remaining path elements
	isClosed bool     // the user may not enter dir
}

func (l location) path() string { return path.Join(l.dir, path.Join(l.missing...)) }

func (l location) overlaps(other string) bool {
	return filename.Within(l.path(), other) || filename.Within(other, l.path())
}

func (o *order) locate(name string) location {
	l := location{dir: "/", missing: strings.Split(name, "/")[1:]}
	for len(l.missing) > 0 && !l.isClosed {
		next, err := filepath.EvalSymlinks(path.Join(l.dir, l.missing[0]) + "/.")
		if err != nil {
			break
		}

		l.dir = next
		l.missing = l.missing[1:]
		l.isClosed = o.checkAccess(next, unix.O_PATH) != nil
	}
	return l
}

// checkAccess returns an error unless the task's user can open a directory.
func (o *order) checkAccess(dir string, access uint64) error {
	fd, err := o.openAsUser(dir, access)
	if err != nil {
		return &fs.PathError{Op: "open", Path: dir, Err: err}
	}
	return unix.Close(fd)
}

// showAt mounts project at l, creating a mount point for it if necessary.
func (o *order) showAt(l location, project *os.File) error {
	if err := o.checkLocation(l); err != nil {
		return err
	}

	if len(l.missing) > 0 && !l.isClosed {
		if err := o.addMountPoint(l.dir, l.missing[0]); err != nil {
			return err
		}
		l.dir = path.Join(l.dir, l.missing[0])
		l.missing = l.missing[1:]
	}
	if len(l.missing) > 0 {
		if err := inventDirs(l.dir, path.Join(l.missing...)); err != nil {
			return err
		}
	}

	if err := attach(project, l.path()); err != nil {
		return err
	}
	return o.checkAccess(l.path(), unix.O_PATH)
}

func (o *order) checkLocation(l location) error {
	inImage := o.Box.Image != nil
	if err := CheckProjectPath(l.path(), inImage); err != nil || inImage {
		return err
	}

	for _, private := range o.Box.Project.Private {
		if resolved, err := filepath.EvalSymlinks(private); err == nil && l.overlaps(resolved) {
			return fmt.Errorf("the agent has its own files in %.200s", private)
		}
	}
	return nil
}

// addMountPoint creates an empty directory called name in dir. On the host it uses a stand-in, so
// that nothing really changes. An image's root belongs to the task, so there it creates the
// directory itself, unless dir is read-only.
func (o *order) addMountPoint(dir, name string) error {
	if o.Box.Image == nil {
		return o.replaceByStandIn(dir, name)
	}

	err := o.makeDir(path.Join(dir, name))
	if errors.Is(err, unix.EROFS) {
		return o.replaceByStandIn(dir, name)
	}
	return err
}
