package notfound

import (
	"slices"
	"strings"
	"testing"
)

func TestNamesAreFoundInAnyPieces(t *testing.T) {
	for line, want := range map[string]string{
		"run.sh: 1: jq: not found":                                       "jq",
		"bash: line 1: jq: command not found":                            "jq",
		"./a: line 3: /opt/jq: No such file or directory":                "/opt/jq",
		"zsh:1: command not found: jq":                                   "jq",
		"/usr/bin/env: ‘jq’: No such file or directory":                  "jq",
		"make[1]: jq: No such file or directory":                         "jq",
		"timeout: failed to run command 'jq': No such file or directory": "jq",
		"'jq' is not recognized as an internal or external command,\r":   "jq",
		"cat: jq: No such file or directory":                             "",
		"-- Looking for jq - not found":                                  "",
	} {
		noise := strings.Repeat("x", 3000) + "\n"
		for _, size := range []int{1, 7, 1 << 20} {
			var s Scanner
			for piece := range slices.Chunk([]byte(noise+line+"\n"+line+"\n"+noise), size) {
				s.Add(piece)
			}

			if got := strings.Join(s.Names(), " "); got != want {
				t.Errorf("%q in pieces of %d bytes gives %q, want %q", line, size, got, want)
			}
		}
	}
}
