//go:build unix

package local

import (
	"crypto/rand"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/fsutil"
)

// Rights gives staged files the group and the ACL that they should have at their destinations. The
// zero value is ready to use. It caches the settings of directories, so use a new one for each
// task.
type Rights struct {
	heritages map[string]heritage // by directory
	probes    map[probeKey]rights
}

// heritage is what a directory passes on to new files.
type heritage struct {
	group      int // -1 means the process's group
	defaultACL string
}

type probeKey struct {
	heritage
	mode fs.FileMode
}

type rights struct {
	group int
	acl   string
	mode  fs.FileMode
}

func groupOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Gid) }

// Fit sets the group, ACL and mode of the regular file at staged to suit its destination, to.
// present is the file that it will replace, or nil. choseMode says that the task changed the mode
// of the copy that it was sent.
func (r *Rights) Fit(staged, to string, present *File, choseMode bool) error {
	isChanged := present != nil && present.Mode().IsRegular()
	place := r.heritageOf(filepath.Dir(to))
	if !isChanged && place.defaultACL == "" && place == r.heritageOf(filepath.Dir(staged)) {
		return nil
	}

	info, err := os.Lstat(staged)
	if err != nil {
		return err
	}
	has := rights{groupOf(info), aclOf(staged, accessACL), info.Mode().Perm()}

	var wants rights
	if isChanged {
		wants = rightsOfChanged(to, present, has.mode, choseMode)
	} else if wants, err = r.rightsOfNew(filepath.Dir(to), has.mode); err != nil {
		return err
	}

	if wants.group != has.group && !giveGroup(staged, to, wants.group, place) {
		wants.mode = withoutRightsOfGroup(wants.mode)
	}
	return setRights(staged, has, wants)
}

func (r *Rights) heritageOf(dir string) heritage {
	if h, isKnown := r.heritages[dir]; isKnown {
		return h
	}

	h := heritage{group: -1, defaultACL: aclOf(dir, defaultACL)}
	if info, err := os.Stat(dir); err == nil && (info.Mode()&fs.ModeSetgid != 0 || runtime.GOOS != "linux") {
		h.group = groupOf(info)
	}

	if r.heritages == nil {
		r.heritages = map[string]heritage{}
	}
	r.heritages[dir] = h
	return h
}

// rightsOfChanged returns the rights for a result that replaces an existing file: the file's group
// and ACL, and the result's mode. If the file has an ACL, its mode is part of that ACL, and is kept
// too unless the task changed it.
func rightsOfChanged(path string, present *File, mode fs.FileMode, choseMode bool) rights {
	const ofOwner = 0o700

	kept := rights{groupOf(present.FileInfo), aclOf(path, accessACL), mode}
	if kept.acl != "" && !choseMode && present.Mode()&ofOwner == mode&ofOwner {
		kept.mode = present.Mode().Perm()
	}
	return kept
}

// rightsOfNew returns the rights that a new file gets in dir. It finds out by creating a probe file
// there, and caches the answer.
func (r *Rights) rightsOfNew(dir string, mode fs.FileMode) (rights, error) {
	key := probeKey{r.heritageOf(dir), mode}
	if found, isKnown := r.probes[key]; isKnown {
		return found, nil
	}

	probe := filepath.Join(dir, filetree.TemporaryPrefix+rand.Text())
	f, err := os.OpenFile(probe, os.O_WRONLY|os.O_CREATE|os.O_EXCL, requestedMode(mode))
	if err != nil {
		return rights{}, err
	}
	defer os.Remove(probe)
	defer f.Close()

	info, err := f.Stat()
	if err != nil {
		return rights{}, err
	}

	found := rights{groupOf(info), aclOf(probe, accessACL), mode}
	if key.defaultACL != "" { // a default ACL takes the place of the umask
		found.mode = info.Mode().Perm()
	}

	if r.probes == nil {
		r.probes = map[probeKey]rights{}
	}
	r.probes[key] = found
	return found, nil
}

// requestedMode guesses the mode that the program originally asked for, before a umask reduced it
// to mode.
func requestedMode(mode fs.FileMode) fs.FileMode {
	const usualUmask = 0o022

	for _, whole := range []fs.FileMode{0o666, 0o777} {
		if mode == whole&^usualUmask || mode == whole&^fsutil.Umask() {
			return whole
		}
	}
	return mode
}

// giveGroup changes the group of the staged file, and reports whether it succeeded. A user who
// isn't in the group can't use chown, so it falls back to making a copy in the destination
// directory, if that passes the group on to new files.
func giveGroup(staged, to string, group int, place heritage) bool {
	if err := os.Chown(staged, -1, group); err == nil {
		return true
	}
	if place.group != group {
		return false
	}

	made := filepath.Join(filepath.Dir(to), filetree.TemporaryPrefix+rand.Text())
	defer os.Remove(made) // fails harmlessly once the rename has succeeded
	return copyEntry(staged, made) == nil && os.Rename(made, staged) == nil
}

// withoutRightsOfGroup removes from mode the group permissions that other users don't have.
func withoutRightsOfGroup(mode fs.FileMode) fs.FileMode {
	const ofGroup, ofOthers = 0o070, 0o007
	return mode&^ofGroup | mode&((mode&ofOthers)<<3)
}

func setRights(staged string, has, wants rights) error {
	if wants.acl == "" && has.acl == "" && wants.mode == has.mode {
		return nil
	}

	if err := setACL(staged, wants.acl); err != nil {
		return err
	}
	return os.Chmod(staged, wants.mode)
}
