package sandbox

import (
	"errors"
	"io/fs"
	"os"
	"path"

	"golang.org/x/sys/unix"
)

// This file has the steps for the image of a snapshot: its view, and its files below the mounts of the task.

// attachView returns the mount for the order of a helper process, or nil.
func (b *Box) attachView(helper int) (*os.File, error) {
	if b.Image == nil || b.Image.view == nil {
		return nil, nil
	}
	return b.Image.view.Attach(helper)
}

// layersWithView attaches the view, if there is one, and returns the layers with it.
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

// mountTmp mounts the /tmp of the Box at that of the image.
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

	return keepVisible(kept, func() error { return bind(image.Tmp(), at, noRightsAttr) })
}

// makeStandIn makes a mount point for an entry, or a copy of a link. An earlier program may have put another kind of entry there.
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

// keepVisible calls cover, which mounts something above some paths, and then shows these again.
func keepVisible(paths []string, cover func() error) error {
	var clones []*os.File
	for _, at := range paths {
		clone, err := cloneMount(at, noRightsAttr)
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

// inProject returns Image.InProject, if there is an image.
func (b *Box) inProject() []string {
	if b.Image == nil {
		return nil
	}
	return b.Image.InProject
}

// linkHome makes Image.HomeLinks. The process is in the image, with the rights of the task. An error costs only a cache.
func (i *Image) linkHome(home string) {
	for _, name := range i.HomeLinks {
		at := path.Join(home, name)
		if path.IsAbs(home) && os.MkdirAll(path.Dir(at), 0o755) == nil {
			os.Symlink(path.Join(TaskDir, name), at)
		}
	}
}
