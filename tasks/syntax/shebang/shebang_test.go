package shebang

import (
	"testing"
)

func TestLineNamesItsProgram(t *testing.T) {
	for head, want := range map[string]struct {
		interpreter, program string
		isCertain            bool
	}{
		"#! /bin/sh\t-e\necho":      {"/bin/sh", "/bin/sh", true},
		"#!/bin/sh\r\n":             {"/bin/sh\r", "/bin/sh", true},
		"#!/bin/env -S perl -w":     {"/bin/env", "perl", true},
		"#!/bin/env -S PATH=a perl": {"/bin/env", "perl", false},
		"\n#!/bin/sh":               {"", "", true},
	} {
		line := Parse([]byte(head))
		program, isCertain := line.Program()
		if line.Interpreter != want.interpreter || program != want.program || isCertain != want.isCertain {
			t.Errorf("%q names %q and %q, certain: %t; want %+v", head, line.Interpreter, program, isCertain, want)
		}
	}
}
