//go:build unix

package local

import (
	"crypto/rand"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/tree"
)

// Rights gives staged files the group and the ACL of their places. The zero value is ready. It remembers directories, so
// each task needs its own.
type Rights struct {
	heritages map[string]heritage // by directory
	probes    map[probeKey]rights
}

// heritage is what a directory passes on to new files.
type heritage struct {
	group      int // -1: that of the process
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

// Fit adapts the regular file at staged to the path to. present is the file there, or nil. choseMode says that the task has
// changed the mode of a file that it was sent.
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

// rightsOfChanged returns the rights of a present file, with the mode of its result. The mode of a file with an ACL
// is a part of that, so it stays unless the task has changed it.
func rightsOfChanged(path string, present *File, mode fs.FileMode, choseMode bool) rights {
	const ofOwner = 0o700

	kept := rights{groupOf(present.FileInfo), aclOf(path, accessACL), mode}
	if kept.acl != "" && !choseMode && present.Mode()&ofOwner == mode&ofOwner {
		kept.mode = present.Mode().Perm()
	}
	return kept
}

// rightsOfNew makes a file in a directory, and so asks the system.
func (r *Rights) rightsOfNew(dir string, mode fs.FileMode) (rights, error) {
	key := probeKey{r.heritageOf(dir), mode}
	if found, isKnown := r.probes[key]; isKnown {
		return found, nil
	}

	probe := filepath.Join(dir, tree.TemporaryPrefix+rand.Text())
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
	if key.defaultACL != "" { // it replaces the umask
		found.mode = info.Mode().Perm()
	}

	if r.probes == nil {
		r.probes = map[probeKey]rights{}
	}
	r.probes[key] = found
	return found, nil
}

// requestedMode returns the mode that a program has probably asked for, before a umask has applied.
func requestedMode(mode fs.FileMode) fs.FileMode {
	const usualUmask = 0o022

	for _, whole := range []fs.FileMode{0o666, 0o777} {
		if mode == whole&^usualUmask || mode == whole&^fsutil.Umask() {
			return whole
		}
	}
	return mode
}

// giveGroup reports whether the staged file has got a group. A user outside of the group gets it only by making a file in its place.
func giveGroup(staged, to string, group int, place heritage) bool {
	if err := os.Chown(staged, -1, group); err == nil {
		return true
	}
	if place.group != group {
		return false
	}

	made := filepath.Join(filepath.Dir(to), tree.TemporaryPrefix+rand.Text())
	defer os.Remove(made) // fails after the rename
	return copyEntry(staged, made) == nil && os.Rename(made, staged) == nil
}

// withoutRightsOfGroup gives the group no more than all others have.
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
