package environment

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzSetupLine checks the form of the commands of a line, and that the label of a line has no arguments.
func FuzzSetupLine(f *testing.F) {
	f.Add("A='b c' sudo pip install \\\n x 2>&1 && (cp \"$(a)\" /b) # c")

	f.Fuzz(func(t *testing.T, line string) {
		bounds.Input(t, line)
		defer bounds.Check(t)()

		for _, command := range simpleCommands(line) {
			if !strings.HasSuffix(command, " ") || strings.ContainsAny(command, "'\"\n") {
				t.Errorf("%q has the command %q", line, command)
			}
		}
		if got := programOf("make " + line + "x"); got != "make …" {
			t.Errorf("the label of make with %q is %q", line, got)
		}
	})
}
