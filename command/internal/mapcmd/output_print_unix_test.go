//go:build unix

package mapcmd

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

// Only a real shell can show how it reads a line.
func TestDryRunLinesKeepInputsInPOSIXShell(t *testing.T) {
	inputs := []string{"a\nb", "it's\n$(echo code)", "x\n'; echo code; '", "end\n", "\n", "\\n\\c\n%s\\", "`echo code`\n\"", "-\n!"}
	want := "[" + strings.Join(inputs, "][") + "]"

	for _, command := range [][]string{{"printf", "[%s]"}, {"-shell", "printf '[%s]' {}"}} {
		lines, _ := cmdtest.DryRunOf(t, nil, append(append(command, ":::"), inputs...)...)
		if strings.Count(lines, "\n") != len(inputs) || strings.Contains(lines, "$'") {
			t.Errorf("map -dry-run %q prints %q, want a line for each input, without $'", command, lines)
		}

		got, err := exec.Command("sh", "-c", lines).Output()
		if err != nil || string(got) != want {
			t.Errorf("sh prints %q, %v for the lines of %q; want %q", got, err, command, want)
		}
	}
}

func TestDryRunQuotesProgramThatLooksLikeAssignment(t *testing.T) {
	if got, _ := cmdtest.DryRunOf(t, nil, "{}", "b=c", ":::", "a=1"); got != "'a=1' b=c\n" {
		t.Errorf("map -dry-run prints %q, want the program in quotes", got)
	}
}
