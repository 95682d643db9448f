package environment

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks/syntax/shebang"
)

// FuzzFindInHead checks that the path of an interpreter is a part of one line at the beginning of the file.
func FuzzFindInHead(f *testing.F) {
	const headBytes = 1024

	f.Add("#! /bin/sh -e\r\nhome = /a b\r\n")
	f.Add("#!" + strings.Repeat("/a", headBytes))
	file := filepath.Join(f.TempDir(), "program")

	f.Fuzz(func(t *testing.T, content string) {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}

		head := content[:min(len(content), headBytes)]
		for _, found := range []string{shebang.Read(file).Path(), venvHomeIn(file)} {
			if !strings.Contains(head, found) || strings.ContainsAny(found, "\r\n") {
				t.Errorf("%q is found in %q", found, head)
			}
		}
	})
}
