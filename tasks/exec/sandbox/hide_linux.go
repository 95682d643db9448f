package sandbox

import (
	"os"
	"path"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/syntax/filename"
)

// hideWorkTrees covers each directory in Project.Hidden with an empty one, which is read-only so that
// nothing is written there and lost.
func (o *order) hideWorkTrees() error {
	p := o.Box.Project
	if o.Box.Image != nil {
		return nil
	}

	for _, name := range p.Hidden {
		l := o.locate(name)
		if len(l.missing) > 0 || l.isClosed || CheckProjectPath(l.dir, false) != nil {
			continue
		}
		if err := o.hide(name, l.dir); err != nil {
			return (&HostDir{Name: name}).Failure(err)
		}
	}
	return nil
}

// hide covers dir, to which name resolves. It leaves a mount point for the project, and shows the
// directories of Project.Visible and Project.Private again.
func (o *order) hide(name, dir string) error {
	p := o.Box.Project
	below := func(file string) (sub string, ok bool) {
		for _, top := range []string{name, dir} {
			if filename.Within(file, top) {
				return "." + file[len(top):], true
			}
		}
		return "", false
	}

	var mountPoints []string
	for _, top := range p.Paths {
		if sub, ok := below(top); ok {
			mountPoints = append(mountPoints, sub)
		}
	}

	kept := map[string]*os.File{}
	for _, visible := range slices.Concat(p.Visible, p.Private) {
		resolved, _ := filepath.EvalSymlinks(visible)
		for _, file := range []string{visible, resolved} {
			if sub, ok := below(file); ok && kept[sub] == nil {
				if clone, err := o.cloneVisible(file); err == nil { // otherwise the task couldn't have used it
					defer clone.Close()
					kept[sub] = clone
					mountPoints = append(mountPoints, sub)
				}
			}
		}
	}

	if err := inventDirs(dir, mountPoints...); err != nil {
		return err
	}

	slices.Sort(mountPoints) // a parent comes first
	for _, sub := range slices.Compact(mountPoints) {
		if clone := kept[sub]; clone != nil {
			if err := attach(clone, path.Join(dir, sub)); err != nil {
				return err
			}
		}
	}
	return nil
}

// cloneVisible returns a detached mount of a directory. On the host, the task's user must be able to
// reach it.
func (o *order) cloneVisible(dir string) (*os.File, error) {
	if o.Box.Image != nil {
		return cloneMount(dir, noRightsAttr)
	}

	resolved, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return nil, err
	}

	fd, err := o.openAsUser(resolved, unix.O_PATH)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	return cloneMount(descriptorPath(fd), noRightsAttr)
}
