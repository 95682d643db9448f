//go:build linux

package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// outcome is the effect of a step on one side.
type outcome struct {
	status int
	stdout string
	stderr string            // is not compared, because it has the notices of scagent
	files  map[string]string // a description, by path
	took   time.Duration     // is not compared
}

// differences returns a line for each difference from the outcome here.
func (o outcome) differences(here outcome) (lines []string) {
	if o.status != here.status {
		lines = append(lines, fmt.Sprintf("status: %d; here: %d", o.status, here.status))
	}
	if o.stdout != here.stdout {
		lines = append(lines, outputDifference(o.stdout, here.stdout))
	}

	paths := slices.AppendSeq(slices.Collect(maps.Keys(o.files)), maps.Keys(here.files))
	slices.Sort(paths)
	for _, path := range slices.Compact(paths) {
		got := cmp.Or(o.files[path], "missing")
		want := cmp.Or(here.files[path], "missing")
		if got != want {
			lines = append(lines, fmt.Sprintf("%q: %s; here: %s", path, got, want))
		}
	}
	return lines
}

// outputDifference describes the first unequal line of two texts, which must differ.
func outputDifference(got, here string) string {
	gotLines := strings.SplitAfter(got, "\n")
	hereLines := strings.SplitAfter(here, "\n")

	i := 0
	for gotLines[i] == hereLines[i] {
		i++
	}
	return fmt.Sprintf("stdout, line %d: %.300q; here: %.300q", i+1, gotLines[i], hereLines[i])
}

// describeFiles returns the type, mode and contents of all entries below a directory. It does not enter .git, whose files
// contain times and inodes. A step can ask git instead.
func describeFiles(dir string) (map[string]string, error) {
	files := map[string]string{}
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || path == dir {
			return err
		}

		name := strings.TrimPrefix(path, dir+"/")
		files[name], err = describeFile(path, info.Mode())
		if info.IsDir() && info.Name() == ".git" {
			return filepath.SkipDir
		}
		return err
	})
	return files, err
}

func describeFile(path string, mode fs.FileMode) (string, error) {
	if mode.Type() == fs.ModeSymlink {
		target, err := os.Readlink(path)
		return "link to " + target, err
	}
	if !mode.IsRegular() {
		return mode.String(), nil
	}

	content, err := os.ReadFile(path)
	if len(content) > 60 {
		return fmt.Sprintf("%s %d bytes, SHA-256 %.8x", mode, len(content), sha256.Sum256(content)), err
	}
	return fmt.Sprintf("%s %q", mode, content), err
}
