package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

	"github.com/scagent/scagent/tasks/syntax/filename"
)

// CheckExposure returns an error if mounting source would expose any part of the private files and
// directories, or the host's processes. It detects them even behind bind mounts. source must not
// contain symlinks.
func CheckExposure(source string, private []string) error {
	table, err := readMountTable()
	if err != nil {
		return err
	}
	shown := table.subtrees(source)

	for _, path := range private {
		resolved, err := filepath.EvalSymlinks(path)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
			continue // not a file that this agent uses
		}
		if err != nil {
			return err
		}

		for _, hidden := range table.subtrees(resolved) {
			if slices.ContainsFunc(shown, hidden.overlaps) {
				return fmt.Errorf("it would expose the agent's own files (%s); hint: mount a directory that contains only your data", path)
			}
		}
	}

	// The links in /proc lead to other processes' files, bypassing the read-only mount.
	if slices.ContainsFunc(shown, func(s subtree) bool { return s.fileSystem == "proc" }) {
		return errors.New("it would expose the host's processes; hint: mount a directory that contains only your data")
	}
	return nil
}

// subtree identifies a file or directory independently of where it is mounted.
type subtree struct {
	fileSystem string // its type
	device     [2]int
	path       string // from the top of the file system
}

func (s subtree) overlaps(other subtree) bool {
	return s.device == other.device && (filename.Within(s.path, other.path) || filename.Within(other.path, s.path))
}

// mountTable has the mounts of this process.
type mountTable []*mountinfo.Info

func readMountTable() (mountTable, error) {
	table, err := mountinfo.GetMounts(nil)
	if err != nil {
		return nil, fmt.Errorf("list the mounts of the host: %w", err)
	}
	return table, nil
}

// subtrees returns everything that is mounted at or below path. To be safe, it includes mounts that
// are hidden by other mounts.
func (t mountTable) subtrees(path string) []subtree {
	found := []subtree{{path: path}} // after a chroot, the table lacks the root

	for _, m := range t {
		s := subtree{fileSystem: m.FSType, device: [2]int{m.Major, m.Minor}, path: m.Root}
		switch {
		case filename.Within(m.Mountpoint, path):
			found = append(found, s)
		case filename.Within(path, m.Mountpoint):
			s.path = filepath.Join(m.Root, strings.TrimPrefix(path, m.Mountpoint))
			found = append(found, s)
		}
	}
	return found
}
