package fsutil

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// IsOnlyAppended reports whether a file has at least one writer, and all of its writers opened it
// for appending. It considers only the processes that it can inspect in /proc.
func IsOnlyAppended(file fs.FileInfo) (found bool) {
	descriptors, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is valid
	for _, link := range descriptors {
		if !leadsTo(link, file) {
			continue
		}

		flags := openFlags(link)
		if flags&unix.O_ACCMODE == unix.O_RDONLY {
			continue
		}
		if flags&unix.O_APPEND == 0 {
			return false
		}
		found = true
	}
	return found
}

// leadsTo reports whether link, a descriptor in /proc, refers to file. It compares the name first,
// because a stat on some other file system may hang. It ignores the device number, which an overlay
// changes.
func leadsTo(link string, file fs.FileInfo) bool {
	if target, err := os.Readlink(link); err != nil || filepath.Base(target) != file.Name() {
		return false
	}

	opened, err := os.Stat(link)
	return err == nil && opened.Sys().(*syscall.Stat_t).Ino == file.Sys().(*syscall.Stat_t).Ino
}

// openFlags returns the flags of a descriptor in /proc, or 0 if it was closed.
func openFlags(link string) (flags int) {
	info, _ := os.ReadFile(strings.Replace(link, "/fd/", "/fdinfo/", 1))
	_, rest, _ := strings.Cut(string(info), "flags:")
	fmt.Sscanf(rest, "%o", &flags)
	return flags
}
