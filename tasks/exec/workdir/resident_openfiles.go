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

	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// waitingPrefix begins the temporary names of project files that the process has open. A process
// may keep a file, such as a log or database, open between calls. If that file were replaced, the
// new one would get none of its writes. So the file is renamed while the project is updated, and
// then gets the new contents and its name back.
const waitingPrefix = ".scagent-open-"

// setAsideOpenFiles renames the files at or below name that the process relies on, so that they
// survive the removal of name.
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

// putBackOpenFiles gives the files that were set aside their new contents and their names back.
// Call it after updating the project. It fails if the updated project lacks one of the files.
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
