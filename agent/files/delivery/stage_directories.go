package delivery

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/scagent/scagent/tasks/store/filetree"
)

// temporaryPath returns a free path from which a file can be renamed to its destination.
func (s *stage) temporaryPath(f *arrival) (string, error) {
	near, err := s.site.dirNear(f)
	if err != nil {
		return "", err
	}

	dir, err := s.dirIn(near)
	return filepath.Join(dir, filetree.TemporaryPrefix+rand.Text()), err
}

// dirIn returns the stage's temporary directory inside parent, and creates it on first use.
func (s *stage) dirIn(parent string) (string, error) {
	if s.dirs[parent] == "" {
		dir, err := s.r.makeTemporaryDir(parent)
		if err != nil {
			return "", err
		}
		s.dirs[parent] = dir
	}
	return s.dirs[parent], nil
}

// makeTemporaryDir makes a private directory in dir.
func (r *Receiver) makeTemporaryDir(dir string) (string, error) {
	host, err := os.Hostname()
	if err != nil {
		return "", err
	}
	ours := filetree.TemporaryPrefix + filepath.Base(host) + "-"

	if !r.swept[dir] {
		r.swept[dir] = true
		sweep(dir, ours)
	}

	stage, err := os.MkdirTemp(dir, ours+strconv.Itoa(os.Getpid())+"-")
	if err != nil {
		return "", fmt.Errorf("into the directory %s: %w", dir, filetree.WithoutTemporary(err))
	}
	return stage, nil
}

// sweep removes the temporary directories that killed commands on this host have left in dir. Their
// names consist of the prefix ours, a process ID and a suffix. Errors are ignored.
func sweep(dir, ours string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		rest, ok := strings.CutPrefix(e.Name(), ours)
		number, _, _ := strings.Cut(rest, "-")
		if pid, err := strconv.Atoi(number); ok && err == nil && !isRunning(pid) {
			os.RemoveAll(filepath.Join(dir, e.Name()))
		}
	}
}

// isRunning reports whether a process with the given ID exists.
func isRunning(pid int) bool {
	p, err := os.FindProcess(pid)
	return err == nil && !errors.Is(p.Signal(syscall.Signal(0)), os.ErrProcessDone)
}
