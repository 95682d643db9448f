package sandbox

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// sshSettings are the possible paths of the host's ssh client configuration.
var sshSettings = []string{"/etc/ssh/ssh_config", "/usr/etc/ssh/ssh_config"}

// settingsFile is a file with settings for ssh.
type settingsFile struct {
	text []byte
	mode fs.FileMode
}

// includedFiles are the files that the ssh configuration includes, keyed by path with symlinks
// resolved.
type includedFiles map[string]settingsFile

// adoptSSHSettings mounts copies owned by the user over the files that the host's ssh configuration
// includes. In a user namespace the originals appear to belong to nobody, and ssh then refuses to
// start.
func adoptSSHSettings() error {
	files := includedFiles{}
	for _, path := range sshSettings {
		text, _ := os.ReadFile(path) // if this fails, ssh can't read it either
		files.addIncludes(string(text), filepath.Dir(path))
	}
	if len(files) == 0 {
		return nil
	}

	copies, err := files.mountCopies()
	for _, mount := range copies {
		defer mount.Close()
	}
	if err != nil {
		return err
	}

	for path, mount := range copies {
		if err := attach(mount, path); err != nil {
			return err
		}
	}
	return nil
}

// addIncludes adds the files that a text includes. Relative patterns start at dir.
func (files includedFiles) addIncludes(text, dir string) {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \t\r\n=\"'", r) }

	for line := range strings.Lines(text) {
		words := strings.FieldsFunc(line, isSeparator)
		if len(words) == 0 || !strings.EqualFold(words[0], "Include") {
			continue
		}

		for _, pattern := range words[1:] {
			if !filepath.IsAbs(pattern) {
				pattern = filepath.Join(dir, pattern)
			}

			matches, _ := filepath.Glob(pattern) // a bad pattern matches nothing
			for _, match := range matches {
				files.add(match, dir)
			}
		}
	}
}

// add adds a regular file that the user can read, with the files that it includes.
func (files includedFiles) add(path, dir string) {
	path, err := filepath.EvalSymlinks(path)
	if _, isKnown := files[path]; err != nil || isKnown {
		return
	}

	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return
	}

	text, err := os.ReadFile(path)
	if err != nil {
		return
	}

	// Keep the mode, so that ssh still rejects a file that others can write.
	files[path] = settingsFile{text: text, mode: info.Mode().Perm()}
	files.addIncludes(string(text), dir)
}

// mountCopies copies each file to a tmpfs, and returns detached read-only mounts of the copies,
// keyed by the original paths.
func (files includedFiles) mountCopies() (map[string]*os.File, error) {
	store, err := newTmpfs("700")
	if err != nil {
		return nil, err
	}
	defer store.Close()

	// Most kernels can clone only from an attached mount, so attach the tmpfs briefly over one of
	// the directories.
	paths := slices.Sorted(maps.Keys(files))
	dir := filepath.Dir(paths[0])
	if err := attach(store, dir); err != nil {
		return nil, err
	}
	defer unix.Unmount(dir, unix.MNT_DETACH)

	copies := map[string]*os.File{}
	for i, path := range paths {
		name := descriptorPath(int(store.Fd())) + "/" + strconv.Itoa(i)
		if err := os.WriteFile(name, files[path].text, 0o600); err != nil {
			return copies, err
		}
		if err := os.Chmod(name, files[path].mode|0o400); err != nil {
			return copies, err
		}

		mount, err := cloneMount(name, noRightsAttr|unix.MOUNT_ATTR_RDONLY)
		if err != nil {
			return copies, err
		}
		copies[path] = mount
	}
	return copies, nil
}
