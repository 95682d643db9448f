//go:build unix

package process

import (
	"bytes"
	"errors"
	"io"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// startFile calls start for the program at path. If the kernel rejects it and it is a text file without #!, sh runs it,
// as in a shell.
func (s *Spec) startFile(path string, start func(path string, argv []string) error) error {
	err := start(path, s.Argv)
	if !errors.Is(err, unix.ENOEXEC) {
		return err
	}

	if isScript := isPlainScript(absolute(s.Dir, path)); !isScript {
		return err
	}
	return start("/bin/sh", slices.Concat([]string{"sh", "--", path}, s.Argv[1:]))
}

// isPlainScript reports whether a file begins with a line of text that names no interpreter.
func isPlainScript(path string) bool {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0) // a pipe may have replaced the file
	if err != nil {
		return false
	}
	defer f.Close()

	head, err := io.ReadAll(io.LimitReader(f, headBytes))
	if err != nil {
		return false
	}

	// Only the first line counts, because a script may carry an archive.
	line, _, _ := bytes.Cut(head, []byte("\n"))
	return !bytes.HasPrefix(line, []byte("#!")) && !bytes.Contains(line, []byte{0})
}
