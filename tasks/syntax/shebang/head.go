package shebang

import (
	"bytes"
	"io"
	"os"
	"path"
	"slices"
	"syscall"
)

// headBytes is how many bytes at the start of a file are examined.
const headBytes = 1024

// ReadHead returns the first bytes of a file. ok is false if it isn't a readable regular file.
func ReadHead(file string) (head []byte, ok bool) {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return nil, false
	}

	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK, 0) // don't block if it has become a pipe
	if err != nil {
		return nil, false
	}
	defer f.Close()

	head, err = io.ReadAll(io.NewSectionReader(f, 0, headBytes))
	return head, err == nil
}

func firstLine(head []byte) []byte {
	line, _, _ := bytes.Cut(head[:min(len(head), headBytes)], []byte("\n"))
	return line
}

// IsPlainText reports whether head, the start of a file, is text without a #! line. Only the first
// line is checked, because a script may have an archive appended.
func IsPlainText(head []byte) bool {
	line := firstLine(head)
	return !bytes.HasPrefix(line, []byte("#!")) && !bytes.Contains(line, []byte{0})
}

const elfMagic = "\x7fELF"

// programMagics are the first bytes of programs.
var programMagics = []string{
	elfMagic,
	"\xcf\xfa\xed\xfe", // Mach-O, 64 bits
	"\xce\xfa\xed\xfe", // Mach-O, 32 bits
	"\xca\xfe\xba\xbe", // Mach-O, universal
}

// IsBinary reports whether a file has the format of a program for Linux or macOS.
func IsBinary(head []byte) bool {
	return slices.ContainsFunc(programMagics, func(magic string) bool { return bytes.HasPrefix(head, []byte(magic)) })
}

// IsMachO reports whether a file has the format of a program or a library for macOS.
func IsMachO(head []byte) bool { return IsBinary(head) && !bytes.HasPrefix(head, []byte(elfMagic)) }

// IsExecutable reports whether head is the start of a binary, or of a script whose #! line has an
// absolute path. Rust's #![…] attributes don't qualify.
func IsExecutable(head []byte) bool {
	return IsBinary(head) || path.IsAbs(Parse(head).Interpreter)
}
