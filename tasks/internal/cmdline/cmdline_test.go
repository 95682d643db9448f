package cmdline

import (
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

// fill returns the parts of a line in which each {} is the value.
func fill(line, value string) []tasks.ShellPart {
	var parts []tasks.ShellPart
	for i, text := range strings.Split(line, "{}") {
		if i > 0 {
			parts = append(parts, tasks.ShellPart{Text: value, IsValue: true})
		}
		parts = append(parts, tasks.ShellPart{Text: text})
	}
	return parts
}

func TestValuesStayText(t *testing.T) {
	tests := []struct {
		name, line, value, want string
		env                     []string
	}{
		{name: "text as typed", line: `echo "a b" 'c' %X% & dir`, want: `echo "a b" 'c' %X% & dir`},
		{name: "a last line end", line: "dir\r\n", want: "dir"},
		{name: "a path", line: "type {}", value: `C:\Müller\a.txt`, want: `type C:\Müller\a.txt`},
		{name: "an operator", line: "echo {}", value: "x&echo y", want: `echo "x&echo y"`},
		{name: "empty", line: "p {} b", want: `p "" b`},
		{name: "quotes", line: "p {}", value: `"a b"&c`, want: `p "\"a b\"&c"`},
		{name: "a backslash before a quote", line: "p {}", value: `a\"b"\`, want: `p "a\\\"b\"\\"`},
		{name: "between typed quotes", line: `p "to {}"`, value: `x&y\`, want: `p "to x&y\\"`},
		{name: "after an escaped quote", line: `p ^" {}`, value: "x&y", want: `p ^" "x&y"`},
		{name: "after a caret", line: "p ^{}", value: "x&y", want: `p "x&y"`},
		{name: "after a backslash", line: `p C:\{}`, value: "a b", want: `p C:"\a b"`},
		{name: "two in a row", line: `p {}\{}{}`, value: "a b", want: `p "a b\a ba b"`},
		{name: "a variable", line: "p {}", value: "%PATH%", want: "p %SCAGENT_VALUE_1%", env: []string{`SCAGENT_VALUE_1="%PATH%"`}},
		{name: "a URL before a pipe", line: "p {} | q", value: "a%20b%20c", want: "p %SCAGENT_VALUE_1% | q", env: []string{`SCAGENT_VALUE_1="a%20b%20c"`}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := ForShell(fill(tt.line, tt.value), []string{"Path=x"})
			want := `cmd /D /V:OFF /S /C "` + tt.want + `"`
			if err != nil || got.Line != want || !slices.Equal(got.Env, tt.env) {
				t.Errorf("ForShell(%s, %s) = %s, %q, %v; want %s, %q", tt.line, tt.value, got.Line, got.Env, err, want, tt.env)
			}
		})
	}
}

func TestLinesThatCmdWouldChangeAreRejected(t *testing.T) {
	tests := []struct{ name, line, value, want string }{
		{"a value of two lines", "p {}", "a\nb", "contains a line break"},
		{"a single quote character", "p {}", `5" disk`, "would misread"},
		{"an operator between quotes", "p {}", `"a&b"`, "would misread"},
		{"two lines", "p\nq", "", "join the lines with &"},
		{"a variable before a pipe", "echo {} | q", "%path%", "contains a variable"},
		{"a part of a variable after call", "call p {}", "%CMDCMDLINE:~-1%", "contains a variable"},
		{"a long value in a variable", "p {}", strings.Repeat("%", maxChars), "cmd's limit is 8191"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := ForShell(fill(tt.line, tt.value), []string{"Path=x"})
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("ForShell(%q) = %v, want an error with %q", tt.line, err, tt.want)
			}
		})
	}
}

func TestArgumentsOfBatchFileStayText(t *testing.T) {
	got, err := ForBatchFile(`C:\a b\f.bat`, []string{`x"&y`, "z"}, nil)
	if want := `cmd /D /V:OFF /S /C ""C:\a b\f.bat" "x""&y" z"`; err != nil || got.Line != want {
		t.Errorf("ForBatchFile() = %s, %v; want %s", got.Line, err, want)
	}
}

func TestBatchFilesAreKnownByName(t *testing.T) {
	for name, want := range map[string]bool{"a.bat": true, "A.CMD": true, "a.bat. ": true, "a.exe": false, "bat": false} {
		if got := IsBatchFile(name); got != want {
			t.Errorf("IsBatchFile(%q) = %v, want %v", name, got, want)
		}
	}
}
