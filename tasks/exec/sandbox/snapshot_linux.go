package sandbox

import (
	"errors"
	"io/fs"
	"os"
	"path"

	"golang.org/x/sys/unix"
)

// This file has the extra steps for an image made from a snapshot: mounting its View, and keeping
// its files visible where the task's mounts would cover them.

// attachView returns a mount of the image's View to send to the helper process with the given pid.
// It returns nil if there is no View.
func (b *Box) attachView(helper int) (*os.File, error) {
	if b.Image == nil || b.Image.view == nil {
		return nil, nil
	}
	return b.Image.view.Attach(helper)
}

// layersWithView returns the image's layers. If there is a View, it mounts the View and adds it as
// the lowest layer.
func (o *order) layersWithView() ([]string, error) {
	image := o.Box.Image
	if o.view == nil {
		return image.Layers, nil
	}
	defer o.view.Close()

	at := image.Scratch + "/view"
	if err := os.MkdirAll(at, 0o700); err != nil {
		return nil, err
	}
	if err := attach(o.view, at); err != nil {
		return nil, err
	}
	return append([]string{at}, image.Layers...), nil
}

// mountTmp mounts Image.Tmp over the image's own /tmp, which is at the path at. With KeepsTmp, the
// covered entries stay visible.
func (o *order) mountTmp(at string) error {
	image := o.Box.Image
	if err := os.MkdirAll(image.Tmp(), fs.ModeSticky|0o777); err != nil {
		return err
	}

	var kept []string
	if image.KeepsTmp {
		entries, err := os.ReadDir(at)
		if err != nil {
			return err
		}

		for _, e := range entries {
			needsMount, err := makeStandIn(path.Join(at, e.Name()), path.Join(image.Tmp(), e.Name()), e.Type())
			if err != nil && !errors.Is(err, fs.ErrExist) {
				return err
			}
			if needsMount {
				kept = append(kept, path.Join(at, e.Name()))
			}
		}
	}

	return o.keepVisible(kept, func() error { return bind(image.Tmp(), at, noRightsAttr) })
}

// makeStandIn creates a mount point for entry at the path at, or a copy if entry is a symlink.
// needsMount is false for a symlink, and if an earlier program has left a different kind of file at
// that path.
func makeStandIn(entry, at string, kind fs.FileMode) (needsMount bool, err error) {
	switch kind {
	case fs.ModeSymlink:
		target, err := os.Readlink(entry)
		if err != nil {
			return false, err
		}
		return false, os.Symlink(target, at)
	case fs.ModeDir:
		err = os.Mkdir(at, 0o755)
	default:
		err = unix.Mknod(at, unix.S_IFREG|0o644, 0)
	}

	info, statErr := os.Lstat(at)
	return statErr == nil && info.Mode().Type() == kind, err
}

// keepVisible calls cover, which mounts something over the given paths, and then mounts the
// original contents of each path on top again.
func (o *order) keepVisible(paths []string, cover func() error) error {
	var clones []*os.File
	for _, at := range paths {
		clone, err := o.cloneVisible(at)
		if err != nil {
			return err
		}
		defer clone.Close()
		clones = append(clones, clone)
	}

	if err := cover(); err != nil {
		return err
	}

	for i, at := range paths {
		if err := attach(clones[i], at); err != nil {
			return err
		}
	}
	return nil
}

// linkHome creates the symlinks in Image.HomeLinks. It must run inside the image, with the task's
// privileges. Errors are ignored, because the task then only loses a cache.
func (i *Image) linkHome(home string) {
	for _, name := range i.HomeLinks {
		at := path.Join(home, name)
		if path.IsAbs(home) && os.MkdirAll(path.Dir(at), 0o755) == nil {
			os.Symlink(path.Join(TaskDir, name), at)
		}
	}
}
