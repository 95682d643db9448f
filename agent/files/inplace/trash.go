package inplace

import (
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
)

// The limits for the removed files of all projects of a user. Only tests change the size.
const trashRetention = 7 * 24 * time.Hour

var maxTrashBytes int64 = 10 << 30

// trash keeps the removed files of one job, under their names in the project.
type trash struct {
	dir    string
	isUsed bool

	uncounted int64 // bytes since the last prune
}

func newTrash(p *tasks.Project) *trash {
	name := fmt.Sprintf("%s-%.50s", p.SentAt.UTC().Format("20060102-150405.000"), path.Base(p.Path))
	return &trash{dir: filepath.Join(trashDirOf(p), name)}
}

func trashDirOf(p *tasks.Project) string {
	return filepath.Join(projectdir.CacheDir(p.Path), "removed")
}

// take moves a file or link to the trash.
func (t *trash) take(file, name string) error {
	info, err := os.Lstat(file)
	if err != nil {
		return err
	}

	to, err := t.freePath(name)
	if err != nil {
		return err
	}
	if err := move(file, to); err != nil {
		return err
	}
	os.Chtimes(t.dir, time.Time{}, time.Now()) // its seven days begin again

	t.uncounted += info.Size()
	if !t.isUsed || t.uncounted > maxTrashBytes/100 {
		t.uncounted = 0
		t.prune()
	}
	t.isUsed = true
	return nil
}

// freePath returns the path for a name, and makes the directories above it. An earlier version may have taken the name.
func (t *trash) freePath(name string) (string, error) {
	if err := os.MkdirAll(t.dir, 0o700); err != nil {
		return "", err
	}
	root, err := os.OpenRoot(t.dir)
	if err != nil {
		return "", err
	}
	defer root.Close()

	d := newDisk(root)
	if here, err := d.lookUp(name); here != nil || err != nil {
		name = path.Join("again-"+rand.Text(), name)
	}
	return filepath.Join(t.dir, name), d.openDir(path.Dir(name))
}

// RemoveExpired deletes the removed files of all projects whose time is over.
func RemoveExpired(p *tasks.Project) {
	for _, job := range jobsInTrash(trashDirOf(p)) {
		if time.Since(job.ModTime()) > trashRetention {
			os.RemoveAll(filepath.Join(trashDirOf(p), job.Name()))
		}
	}
}

// jobsInTrash returns the directories of jobs, the newest first.
func jobsInTrash(dir string) []fs.FileInfo {
	f, err := os.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()

	jobs, _ := f.Readdir(-1)
	slices.SortFunc(jobs, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	return jobs
}

// prune deletes the files of the oldest other jobs above maxTrashBytes.
func (t *trash) prune() {
	all := filepath.Dir(t.dir)
	total := sizeOf(t.dir)

	for _, job := range jobsInTrash(all) {
		dir := filepath.Join(all, job.Name())
		if dir == t.dir {
			continue
		}

		total += sizeOf(dir)
		if total > maxTrashBytes {
			os.RemoveAll(dir)
		}
	}
}

func sizeOf(dir string) (bytes int64) {
	filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			bytes += info.Size()
		}
		return nil
	})
	return bytes
}
