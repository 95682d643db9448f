package inplace

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/scagent/scagent/agent/files/delivery/ledger"
	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
)

const sharedConflictsName = filetree.TemporaryPrefix + "conflicts"

// conflictsNameIn returns the name of the directory in a project that receives the files this
// user's deliveries couldn't apply. The user ID is appended if another user owns the usual
// directory.
func conflictsNameIn(top string) string {
	if exists(filepath.Join(top, sharedConflictsName)) && !isMine(filepath.Join(top, sharedConflictsName)) {
		return ofThisUser(sharedConflictsName)
	}
	return sharedConflictsName
}

// OpenConflicts returns the path of the directory in p that holds the task files which couldn't be
// applied because of conflicts, or "" if it doesn't exist.
func OpenConflicts(p *tasks.Project) string {
	for _, name := range []string{conflictsNameIn(p.Path), ofThisUser(sharedConflictsName)} {
		if dir := filepath.Join(p.Path, name); exists(dir) {
			return dir
		}
	}
	return ""
}

func (v *delivery) conflictDir() string {
	if v.conflicts == "" {
		v.conflicts = path.Join(conflictsNameIn(v.top), v.Task.Short())
	}
	return v.conflicts
}

// clearStage moves the files that weren't applied to the conflicts directory, and removes the
// stage. If a file can't be moved, it renames the whole stage instead, so that it doesn't block
// later deliveries.
func (v *delivery) clearStage() error {
	var failure error
	for i := range v.Entries {
		if e := &v.Entries[i]; failure == nil && v.isStaged(*e) {
			failure = v.keep(e)
			AfterStep()
		}
	}

	v.disk.root.Remove(path.Join(v.stage, recordName)) // the record must be removed before the marker file
	if failure == nil {
		return v.disk.root.RemoveAll(v.stage)
	}

	aside := fmt.Sprintf("%sunplaced-%s-%s", filetree.TemporaryPrefix, v.Task.Short(), shortSum(fmt.Sprint(os.Getpid())))
	why := filetree.WithoutTemporary(failure).Error()
	if blocked := new(blockedError); errors.As(failure, &blocked) {
		why = blocked.reason()
	}
	v.addNote(note.Unwritten, "the task's versions were saved in %s without their original names: %s", v.shown(aside), why)
	return v.disk.root.Rename(v.stage, aside)
}

// keep moves a staged file to the task's conflicts directory. Only the user can read that
// directory, because the file's real destination may be private.
func (v *delivery) keep(e *Entry) error {
	if err := v.disk.openDir(path.Dir(v.conflictDir())); err != nil {
		return err
	}
	if err := v.disk.root.Mkdir(v.conflictDir(), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}

	if err := v.disk.moveIn(v.stagedName(e), v.keptName(e)); !rejectsName(err) {
		return err
	}
	return v.disk.moveIn(v.stagedName(e), v.substituteName(e))
}

// keptName returns the path that a staged file gets in the conflicts directory.
func (v *delivery) keptName(e *Entry) string {
	name := path.Join(v.conflictDir(), e.Name)
	if checkName(e) != nil || project.RepositoryOf(e.Name) != "" || v.unstorable[e.Name] {
		return v.substituteName(e)
	}

	here, err := v.disk.lookUp(name)
	isFree := here == nil && err == nil
	if isFree || local.With(v.disk.root, name, here).Equals(v.stagedFile(e)) {
		return name
	}
	return v.substituteName(e)
}

// substituteName returns a path in the conflicts directory that is valid on every file system, and
// is unique to this version of the file.
func (v *delivery) substituteName(e *Entry) string {
	plain := strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '-' {
			return r
		}
		return '_'
	}, path.Base(e.Name))

	sum := ""
	if staged := v.stagedFile(e); staged != nil {
		sum = staged.Sum()
	}
	return path.Join(v.conflictDir(), fmt.Sprintf("%.100s-%s", plain, shortSum(e.Name+"\x00"+sum)))
}

func shortSum(text string) string {
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%x", sum[:6])
}

// rejectsName reports whether err may mean that the file system doesn't allow a name. Different
// drivers return different errors for that.
func rejectsName(err error) bool {
	causes := []error{syscall.EINVAL, syscall.EILSEQ, syscall.ENAMETOOLONG, syscall.EPERM, fs.ErrNotExist}
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// syncUnplaced syncs the files that will be moved to the conflicts directory, unless the whole
// stage was already synced.
func (v *delivery) syncUnplaced() error {
	if v.isSynced || len(v.problems)+len(v.report.Notes) == 0 {
		return nil
	}

	var paths []string
	for _, e := range v.Entries {
		if v.isStaged(e) {
			paths = append(paths, filepath.Join(v.top, v.stagedName(&e)))
		}
	}
	return ledger.SyncBelow(v.durableTop(), paths)
}
