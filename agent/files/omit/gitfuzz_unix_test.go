//go:build unix

package omit

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// FuzzIgnoredFiles checks that a file is ignored exactly if git lists it or a directory above it.
func FuzzIgnoredFiles(f *testing.F) {
	f.Add("build/\x00a\nb\x00", "build/x")
	f.Add("build/\x00", "builder")
	f.Add("./\x00", "a")
	listsDirectoriesWell() // the answer is kept, so it must not come from the script
	setOutput := scriptedGit(f)

	f.Fuzz(func(t *testing.T, list, name string) {
		if !fs.ValidPath(name) {
			return
		}
		setOutput(t, list)

		want := slices.ContainsFunc(strings.Split(list, "\x00"), func(entry string) bool {
			clean := path.Clean(entry)
			return entry != "" && (clean == "." || strings.HasPrefix(name+"/", clean+"/"))
		})
		if set, err := listIgnored(t.Context(), t.TempDir()); err != nil || set.has(name) != want {
			t.Errorf("listIgnored = %v, %v; want %v for %q", set, err, want, name)
		}
	})
}

// scriptedGit replaces git by a script. The returned function sets its output.
func scriptedGit(f *testing.F) func(*testing.T, string) {
	dir := f.TempDir()
	script := filepath.Join(dir, "git")
	if err := os.WriteFile(script, []byte("#!/bin/sh\nexec cat \"$0.out\"\n"), 0o700); err != nil {
		f.Fatal(err)
	}

	return func(t *testing.T, output string) {
		t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
		if err := os.WriteFile(script+".out", []byte(output), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
