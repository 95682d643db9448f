package process

import (
	"bytes"
	"debug/elf"
	"io"
	"os"
	"strings"
	"syscall"
)

// headBytes is how much of a file decides how it is run.
const headBytes = 256

// InterpreterOf returns the program that the kernel starts for a file: that of a script's #! line, or the loader of a
// dynamically linked program. It returns "" if there is none. For "#!/bin/sh\r\n" it returns "/bin/sh\r".
func InterpreterOf(path string) string {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced the file
	if err != nil {
		return ""
	}
	defer f.Close()

	line, isScript := strings.CutPrefix(headUpTo(f, '\n'), "#!")
	if !isScript {
		return loaderOf(f)
	}

	words := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' })
	if len(words) == 0 {
		return ""
	}
	return words[0]
}

func loaderOf(file io.ReaderAt) string {
	defer func() { recover() }() // package elf is not hardened against malformed files

	program, err := elf.NewFile(file)
	if err != nil {
		return ""
	}

	for _, segment := range program.Progs {
		if segment.Type == elf.PT_INTERP {
			return headUpTo(segment, 0)
		}
	}
	return ""
}

// headUpTo returns the text before the first occurrence of a byte, and at most headBytes.
func headUpTo(r io.ReaderAt, end byte) string {
	head := make([]byte, headBytes)
	n, _ := r.ReadAt(head, 0) // a short file gives an error too

	text, _, _ := bytes.Cut(head[:n], []byte{end})
	return string(text)
}
