//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
)

// checkOutput returns an error unless an output has the wanted lines in order. With mayRepeat it may return to an earlier line,
// as a task does that has printed after its last save.
func checkOutput(output string, want []string, mayRepeat bool) error {
	next := 0
	for line := range strings.Lines(output) {
		at := slices.Index(want, line)
		switch {
		case at < 0:
			return fmt.Errorf("its output has the wrong line %q", line)
		case at > next:
			return fmt.Errorf("its output lacks line %d", next+1)
		case at < next && !mayRepeat:
			return fmt.Errorf("its output repeats line %d without a notice", at+1)
		}
		next = at + 1
	}

	if next < len(want) {
		return fmt.Errorf("its output ends after line %d", next)
	}
	return nil
}
