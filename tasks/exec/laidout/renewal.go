package laidout

import (
	"cmp"
	"os"
	"path"
	"slices"
	"syscall"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// renew makes a repaired directory unreachable for processes that may still be in it. It moves the
// files into new directories, and drops any that are open for writing. Such processes are left with
// deleted entries, as if the whole directory had been removed.
func (d *Dir) renew() error {
	all, err := os.OpenRoot(d.cache.cfg.Dir)
	if err != nil {
		return err
	}
	defer all.Close()

	old := d.name + ".old"
	if err := all.Rename(d.name, old); err != nil {
		return err
	}
	defer d.cache.cfg.Remove(all, old)

	files, err := d.moveFiles(all, old)
	if err != nil {
		return err
	}

	return d.edit(func(e *editor) error {
		doubtful := map[string]bool{}
		for _, name := range files {
			if e.mayBeWritten(name) || !e.snapshot.IsOnlyMoved(e.root, name) {
				doubtful[name] = true
			}
		}

		if err := e.remove(doubtful, nil); err != nil {
			return err
		}
		return e.closeDirs(slices.DeleteFunc(files, e.Lacks))
	})
}

// moveFiles recreates the directories of d, and moves all other entries into them from the
// directory old.
func (d *Dir) moveFiles(all *os.Root, old string) (files []string, _ error) {
	for name, entry := range d.has {
		if !entry.Mode.IsDir() {
			files = append(files, name)
			continue
		}

		d.opened[name] = true
		if err := cmp.Or(all.MkdirAll(path.Join(d.name, name), 0o700), all.Chmod(path.Join(old, name), 0o700)); err != nil {
			return nil, err
		}
	}

	for _, name := range files {
		if err := all.Rename(path.Join(old, name), path.Join(d.name, name)); err != nil {
			return nil, err
		}
	}
	return files, nil
}

func (e *editor) mayBeWritten(name string) bool {
	if !e.has[name].Mode.IsRegular() {
		return false
	}

	f, err := e.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced it
	if err != nil {
		return true
	}
	defer f.Close()

	return fsutil.HasWriter(f)
}
