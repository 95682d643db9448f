package cmdutil

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// maxShownArgs is the length of the arguments that a message repeats.
const maxShownArgs = 300

// LineWith returns the line of this command with further flags. An ellipsis stands for arguments that are long, or may be secret.
func (e *Env) LineWith(flags ...string) string {
	args := quoteWords(e.Args)
	setsVariable := func(arg string) bool {
		name, _, _ := strings.Cut(arg, "=")
		return strings.HasSuffix(name, "-env")
	}
	if len(args) > maxShownArgs || args != printable.Text(args) || slices.ContainsFunc(e.Args, setsVariable) {
		args = "…"
	}
	return fmt.Sprintf("scagent %s %s %s", e.Command, printable.Text(quoteWords(flags)), args)
}

func quoteWords(words []string) string { return strings.Join(lists.Map(words, tasks.QuoteWord), " ") }
