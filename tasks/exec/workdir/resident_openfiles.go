package workdir

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// A process may write to a file of the project through a handle that outlasts its calls, as for a log or a database. A new
// file under that name would get none of these writes. So such a file waits under another name, and then gets the new contents.

const waitingPrefix = ".scagent-open-"

// setAsideOpenFiles saves a file, or those in a directory, from its removal if the process relies on it.
func (r *Resident) setAsideOpenFiles(name string) error {
	info, err := r.work.Lstat(name)
	if err != nil {
		return nil
	}

	var needed []string
	check := func(name string, entry fs.DirEntry) {
		if entry.Type().IsRegular() && (r.project.madeByLoad[name] || r.hasWriter(name)) {
			needed = append(needed, name)
		}
	}

	check(name, fs.FileInfoToDirEntry(info))
	if info.IsDir() {
		if err := walkBelow(r.work, name, check); err != nil {
			return err
		}
	}

	for _, file := range needed {
		if err := r.work.Rename(file, waitingName(len(r.project.waiting))); err != nil {
			return err
		}
		r.project.waiting = append(r.project.waiting, file)
	}
	return nil
}

func waitingName(index int) string { return waitingPrefix + strconv.Itoa(index) }

func (r *Resident) hasWriter(name string) bool {
	if opaque.IsPackageFile(name) {
		return false
	}

	f, err := r.work.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	return fsutil.HasWriter(f)
}

// putBackOpenFiles follows the update of the project. It fails if that lacks one of the files.
func (r *Resident) putBackOpenFiles() error {
	for i, name := range r.project.waiting {
		if err := r.putBack(waitingName(i), name); err != nil {
			return internal("update an open file", err)
		}
	}

	r.project.waiting = nil
	return nil
}

func (r *Resident) putBack(waiting, name string) error {
	info, err := r.work.Lstat(name)
	if err != nil || !info.Mode().IsRegular() {
		return cmp.Or(err, errChanged)
	}

	from, err := r.work.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer from.Close()

	to, err := r.work.OpenFile(waiting, os.O_WRONLY|os.O_TRUNC|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, io.LimitReader(from, info.Size()))
	if err := errors.Join(err, to.Chmod(info.Mode().Perm()), to.Close()); err != nil {
		return err
	}

	if err := r.work.Chtimes(waiting, time.Time{}, info.ModTime()); err != nil {
		return err
	}
	return r.work.Rename(waiting, name)
}
