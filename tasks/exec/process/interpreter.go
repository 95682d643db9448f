package process

import (
	"bytes"
	"debug/elf"
	"io"
	"os"
	"syscall"

	"github.com/scagent/scagent/tasks/syntax/shebang"
)

// maxLoaderBytes is the longest path of a dynamic loader that is read from an ELF file.
const maxLoaderBytes = 256

// InterpreterOf returns the program that the kernel starts in order to run a file: the interpreter
// in a script's #! line, or the loader of a dynamically linked binary. It returns "" if there is
// none. For "#!/bin/sh\r\n" it returns "/bin/sh\r".
func InterpreterOf(path string) string {
	if interpreter := shebang.Read(path).Interpreter; interpreter != "" {
		return interpreter
	}

	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have replaced the file
	if err != nil {
		return ""
	}
	defer f.Close()

	return loaderOf(f)
}

func loaderOf(file io.ReaderAt) string {
	defer func() { recover() }() // package elf is not hardened against malformed files

	program, err := elf.NewFile(file)
	if err != nil {
		return ""
	}

	for _, segment := range program.Progs {
		if segment.Type == elf.PT_INTERP {
			return pathIn(segment)
		}
	}
	return ""
}

// pathIn returns the text before the first zero byte.
func pathIn(r io.ReaderAt) string {
	head := make([]byte, maxLoaderBytes)
	n, _ := r.ReadAt(head, 0) // a short read returns an error too

	text, _, _ := bytes.Cut(head[:n], []byte{0})
	return string(text)
}
