//go:build unix

package process

import (
	"errors"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/syntax/shebang"
)

// startFile calls start for the program at path. If the kernel rejects it and it is a text file without #!, sh runs it,
// as in a shell.
func (s *Spec) startFile(path string, start func(path string, argv []string) error) error {
	err := start(path, s.Argv)
	if !errors.Is(err, unix.ENOEXEC) {
		return err
	}

	if head, ok := shebang.ReadHead(absolute(s.Dir, path)); !ok || !shebang.IsPlainText(head) {
		return err
	}
	return start("/bin/sh", slices.Concat([]string{"sh", "--", path}, s.Argv[1:]))
}
