//go:build integration

package scenarios

import (
	"os"
	"strings"
	"testing"
)

func TestSentScriptThatIsNotFoundNamesItsInterpreter(t *testing.T) {
	const hint = "./sim needs /bin/cat, which may be missing on n2\nscagent: hint: to use this host's programs, add -image mine"

	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.must(os.WriteFile("sim", []byte("#! /bin/cat -u\n"), 0o755))

		for _, c := range []struct {
			flags, complaint string
			wantsHint        bool
		}{
			{"-project", "sh: 1: ./sim: not found", true},
			{"-project", "sh: line 1: ./sim: cannot execute: required file not found", true},
			{"-project", "sh: ./sim: /bin/cat: bad interpreter: No such file or directory", true},
			{"-project", "make: ./sim: No such file or directory", true},
			{"-project", "wc: ./sim: No such file or directory", false},
			{"-project -exclude sim", "sh: 1: ./sim: not found", false},
		} {
			line := append(strings.Fields("submit -on n2 "+c.flags+" edit"), "complain,"+c.complaint)
			if got := p.scagent(line...); strings.Contains(got.stderr, hint) != c.wantsHint {
				t.Errorf("%+v: the command prints %q", c, got.stderr)
			}
		}
	})
}

func TestSentScriptWithWindowsLineEndsIsExplained(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.must(os.WriteFile("sim", []byte("#!/bin/sh\r\n"), 0o755))

		for _, complaint := range []string{
			"sh: 1: ./sim: not found",
			`/usr/bin/env: 'bash\r': No such file or directory`,
			"env: can't execute 'bash\r': No such file or directory",
		} {
			if got := p.scagent("submit", "-project", "edit", "complain,"+complaint); !strings.Contains(got.stderr, "CRLF") {
				t.Errorf("after %q, the command prints %q", complaint, got.stderr)
			}
		}
	})
}
