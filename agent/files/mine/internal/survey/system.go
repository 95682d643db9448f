package survey

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/tasks/syntax/filename"
)

// systemDirOf returns the system directory that contains path, or "". If the home directory is
// inside a system directory, its files don't belong to the system.
func (c *choice) systemDirOf(path string) string {
	at := slices.IndexFunc(c.system, func(dir string) bool { return filename.Within(path, dir) })
	if at < 0 || filename.Within(path, c.home) && filename.Within(c.home, c.system[at]) {
		return ""
	}
	return c.system[at]
}

// IsDiscovered reports whether a section is a directory outside the system that the user has not named.
func (s *Survey) IsDiscovered(section *Section) bool {
	return section.Path != "/" && s.choice.systemDirOf(section.Path) == "" && !s.choice.asked[section.Path]
}

// WasSystemSoftware reports whether a removed file was a world-readable system program or library.
// It returns false for settings and the user's own files, which may have been removed because they
// contained a secret.
func (s *Survey) WasSystemSoftware(path string, mode fs.FileMode) bool {
	c := s.choice
	top := c.systemDirOf(path)
	if top == "" || !isPublic(mode) || c.isAsked(path) {
		return false
	}

	isScanned := c.reachAbove(path) != 0
	if !isScanned {
		return false
	}

	name := "/" + filepath.Base(top) + strings.TrimPrefix(path, top)
	isOfDistribution := !filename.Within(name, "/opt") && !filename.Within(name, "/usr/local")
	isExecutable := mode&0o111 != 0
	isLibrary := isSharedLibrary(name) || isInLibraryDir(name)

	isSoftware := isOfDistribution || isExecutable || isLibrary
	if !isSoftware || strings.Contains(name, "/etc/") {
		return false
	}
	return !c.isInDirOfUser(path, top)
}

// isInDirOfUser reports whether a directory between top and path belongs to the user, or is
// unreadable for others. Ownership is ignored if the user owns the whole system, as root does.
func (c *choice) isInDirOfUser(path, top string) bool {
	first, err := os.Lstat(c.system[0])
	ownsSystem := err == nil && local.IsMine(first)

	for dir := filepath.Dir(path); dir != "/" && filename.Within(dir, top); dir = filepath.Dir(dir) {
		info, err := os.Lstat(dir)
		if err != nil {
			continue
		}

		belongsToUser := local.IsMine(info) && !ownsSystem
		if belongsToUser || !isPublic(info.Mode()) {
			return true
		}
	}
	return false
}
