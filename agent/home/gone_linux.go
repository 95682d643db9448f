package home

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// gone reports whether a process has ended. This includes zombies, for which the parent has not
// waited yet.
func gone(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	i := bytes.LastIndexByte(stat, ')') // ends the name, which may contain anything
	state := i + len(") ")
	if i < 0 || state >= len(stat) {
		return false
	}
	return stat[state] == 'Z' || stat[state] == 'X'
}
