//go:build unix

package jobflags

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode"

	"github.com/scagent/scagent/tasks/runner/git"
)

// FuzzRemoteCommit checks that the commit of an annotated tag, or else of a branch, is found for any valid ref.
func FuzzRemoteCommit(f *testing.F) {
	f.Add("v1", true)
	f.Add("refs/heads/main", false)
	f.Add("main\u00a0", false)
	setOutput := scriptedGit(f)

	f.Fuzz(func(t *testing.T, ref string, isTag bool) {
		names, err := git.RefNames(ref)
		if err != nil || len(names) < 2 {
			return
		}

		list := "1\trefs/heads/" + ref + "\n"
		want := "1"
		if isTag {
			list += "2\trefs/tags/" + ref + "\n3\trefs/tags/" + ref + "^{}\n"
			want = "3"
		}
		setOutput(t, list)

		refs, _, err := listRefs(t.TempDir())
		if got := refs.commitOf(names); err != nil || got != want {
			t.Errorf("%q in %q is %q, %v; want %s", ref, list, got, err, want)
		}
	})
}

// FuzzChangedFiles checks that any names in the output of git status give a warning of one line.
func FuzzChangedFiles(f *testing.F) {
	f.Add("a\nb\x00c")
	setOutput := scriptedGit(f)
	dir := f.TempDir()
	if err := os.Mkdir(filepath.Join(dir, ".git"), 0o700); err != nil {
		f.Fatal(err)
	}

	f.Fuzz(func(t *testing.T, names string) {
		setOutput(t, " M "+strings.ReplaceAll(names, "\x00", "\x00?? ")+"\x00")

		var warning string
		warnOfChanges(dir, func(s string) { warning = s })
		if warning == "" || strings.ContainsFunc(warning, unicode.IsControl) {
			t.Errorf("the warning is %q", warning)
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
