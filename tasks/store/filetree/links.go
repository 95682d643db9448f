package filetree

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// Symlink makes the symbolic link that e describes.
func (u *Unpacker) Symlink(e *Entry) error {
	d, err := u.enter(path.Dir(e.Name))
	if err != nil {
		return err
	}
	defer u.leave() // the link may replace another link in the path of the open directory

	target := filepath.FromSlash(e.Target)
	if !u.Outside {
		target = WithoutDetours(target)
		if !LeadsInside(e.Name, e.Target) || !u.resolvesInside(d, target) {
			return fmt.Errorf("it is a symbolic link to %.200q, which is outside the directory", e.Target)
		}
	}

	name := path.Base(e.Name)
	if u.Replace {
		d.root.Remove(name) // if this fails, Symlink fails too
	}
	if err := d.root.Symlink(target, name); err != nil {
		return err
	}
	return d.setTime(name, e.ModTime)
}

// WithoutDetours simplifies a link target such as a/../b to b. If a is or becomes a symbolic link,
// the original target would lead somewhere other than its text suggests.
func WithoutDetours(target string) string {
	clean := filepath.Clean(target)
	if strings.Count(clean, "..") < strings.Count(target, "..") {
		return clean
	}
	return target
}

// resolvesInside reports whether the target of a symbolic link in d stays inside the root. d's path
// may itself pass through links, so d can be closer to the root than its name suggests.
func (u *Unpacker) resolvesInside(d *directory, target string) bool {
	if filepath.IsLocal(target) {
		return true
	}

	root, err := RealPath(u.root.Name())
	if err != nil {
		return false
	}
	dir, err := RealPath(filepath.Join(root, filepath.FromSlash(d.name)))
	if err != nil {
		return false
	}

	below, err := filepath.Rel(root, dir)
	return err == nil && filepath.IsLocal(filepath.Join(below, target))
}

// hardLink creates name as a hard link to the existing file same.
func (u *Unpacker) hardLink(same, name string) error {
	if u.Replace {
		u.root.Remove(name)
	}

	// A hard link to a symbolic link could put it in another directory, where its target would lead
	// elsewhere.
	if _, err := u.root.Readlink(same); err == nil && !u.Outside {
		return errors.New("it is a hard link to a symbolic link")
	}
	return u.root.Link(same, name)
}

// RealPath returns the absolute path of an existing file, without symbolic links.
func RealPath(name string) (string, error) {
	name, err := filepath.EvalSymlinks(name)
	if err != nil {
		return "", err
	}
	if !strings.HasPrefix(name, "..") {
		if name, err = filepath.Abs(name); err != nil {
			return "", err
		}
		return filepath.EvalSymlinks(name)
	}

	// Abs would apply .. to $PWD, which may end with a link.
	dir, err := RealPath(".")
	return filepath.Join(dir, name), err
}

// LeadsInside reports whether target, the text of the symbolic link name, leads to a path
// inside the directory that name is relative to. It does not look at files.
func LeadsInside(name, target string) bool {
	if target == "" || path.IsAbs(target) || filepath.IsAbs(target) {
		return false
	}
	to := path.Join(path.Dir(name), target)
	return to == "." || tasks.CheckPath(to) == nil
}
