package git

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/exec/taskfs"
	"github.com/scagent/scagent/tasks/internal/dircache"
)

// headRef is the ref in a mirror for the HEAD of its repository.
const headRef = "refs/scagent/HEAD"

// fetching is the name of a file that a mirror has during an update. If the file exists before an
// update, an earlier update was killed.
const fetching = "scagent-fetching"

// fetched is the name that the fetching file gets when an update succeeds. Its modification time is
// when the update started.
const fetched = "scagent-fetched"

// freshSuffix is the suffix of a mirror's directory until the first fetch has succeeded.
const freshSuffix = ".new"

// mirror is the local copy of a repository.
type mirror struct {
	url, scheme, dir string
	hold             *dircache.Hold
}

// exists reports whether the mirror is on disk. It is there only after the first fetch has
// succeeded.
func (m *mirror) exists() bool {
	st, err := os.Lstat(m.dir)
	return err == nil && st.IsDir()
}

// updatedSince reports whether a successful update of the mirror began after t.
func (m *mirror) updatedSince(t time.Time) bool {
	st, err := os.Lstat(filepath.Join(m.dir, fetched))
	return err == nil && st.ModTime().After(t) && !st.ModTime().After(time.Now())
}

// gitHome returns the HOME of the runner's git, which has only the configuration.
func (r *Runner) gitHome() string { return filepath.Join(r.cfg.MirrorRoot, "home") }

// makeDirs makes the directories above the mirrors, and the configuration of git.
func (r *Runner) makeDirs() error {
	if err := taskfs.MakeRoot(r.cfg.MirrorRoot); err != nil {
		return err
	}

	home := r.gitHome()
	if err := os.MkdirAll(home, 0o755); err != nil {
		return err
	}
	if err := os.Chmod(home, 0o755); err != nil { // whatever the umask
		return err
	}
	return writeConfiguration(home)
}

// update makes the mirror, or fetches what is new. It runs within Hold.Change.
func (j *job) update(m *mirror) error {
	// The mirrors may belong to the user of the tasks, who can put links there. An os.Root does
	// not follow them outside.
	root, err := os.OpenRoot(filepath.Dir(m.dir))
	if err != nil {
		return err
	}
	defer root.Close()

	name := filepath.Base(m.dir)
	if m.exists() {
		if _, err := root.Lstat(filepath.Join(name, fetching)); err == nil {
			clean(root, name)
		}
		return j.refresh(m, root, name)
	}

	// A new mirror gets its name only after the first fetch has succeeded.
	fresh := name + freshSuffix
	if err := root.RemoveAll(fresh); err != nil { // left over from an attempt that was killed
		return err
	}
	defer root.RemoveAll(fresh)

	if _, err := j.git(schemeFile, "", "init", "--quiet", "--bare", noTemplate(), m.dir+freshSuffix); err != nil {
		return err
	}
	if err := j.refresh(m, root, fresh); err != nil {
		return err
	}
	return root.Rename(fresh, name)
}

// refresh fetches the branches, the tags and HEAD into the directory name below root. It creates
// the fetching file there first, and renames it to fetched on success.
func (j *job) refresh(m *mirror, root *os.Root, name string) error {
	mark := filepath.Join(name, fetching)
	// O_EXCL: a task may have put a pipe there, which would block.
	f, err := root.OpenFile(mark, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	f.Close()

	err = j.fetchAll(m, filepath.Join(filepath.Dir(m.dir), name))
	if err == nil {
		root.Rename(mark, filepath.Join(name, fetched)) // if this fails, the next attempt fetches again
		return nil
	}

	var failed *gitError
	switch {
	case dircache.IsFull(err):
		clean(root, name) // git leaves the part of the pack that it has received
	case errors.As(err, &failed) && failed.signal == "":
		root.Remove(mark) // if this fails, the next update calls clean needlessly
	}
	return err
}

// clean removes the locks and temporary files that a killed git has left in a mirror. Then it
// removes the file fetching.
func clean(root *os.Root, name string) {
	dir, err := root.OpenRoot(name)
	if err != nil {
		return
	}
	defer dir.Close()

	fs.WalkDir(dir.FS(), ".", func(p string, e fs.DirEntry, err error) error {
		part := strings.HasPrefix(p, "objects/") && strings.HasPrefix(e.Name(), "tmp_") // below refs/, such a name would be a ref
		leftOver := strings.HasSuffix(p, ".lock") || part
		if err == nil && !e.IsDir() && leftOver {
			dir.Remove(filepath.FromSlash(p)) // if this fails, git reports the file
		}
		return nil
	})

	dir.Remove(fetching)
}

// fetchAll updates branches, tags and HEAD in dir, a mirror.
func (j *job) fetchAll(m *mirror, dir string) error {
	refs := []string{"+refs/heads/*:refs/heads/*", "+refs/tags/*:refs/tags/*"}
	err := j.fetch(m, dir, append(refs, "+HEAD:"+headRef)...)

	// A repository's HEAD may point to a branch that doesn't exist.
	var failed *gitError
	if errors.As(err, &failed) && failed.says("couldn't find remote ref head") {
		if err = j.fetch(m, dir, refs...); err == nil {
			_, err = j.gitIn(dir, "update-ref", "-d", headRef)
		}
	}
	return err
}

func (j *job) fetch(m *mirror, dir string, refs ...string) error {
	args := []string{"-C", dir}
	if c := j.r.cfg.Credentials; c != "" && m.scheme == "https" {
		args = append(args, "-c", "credential.helper="+c)
	}

	args = append(args, "fetch", "--quiet", "--no-tags", "--prune", "--no-recurse-submodules", "--", m.url)
	_, err := j.git(m.scheme, "", append(args, refs...)...)
	return err
}
