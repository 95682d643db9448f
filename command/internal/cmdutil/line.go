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

// maxPastedArgs is maxShownArgs for a line that has a line of the terminal to itself.
const maxPastedArgs = 2000

// LineWith returns the line of this command with further flags. An ellipsis stands for arguments that are long, or may be secret.
func (e *Env) LineWith(flags ...string) string {
	return fmt.Sprintf("scagent %s %s %s", e.Command, printable.Text(quoteWords(flags)), shownArgs(e.Args, maxShownArgs))
}

// LineOf is LineWith for a line that begins with args, and ends with words that are quoted already.
func (e *Env) LineOf(flags, args, quoted []string) string {
	line := fmt.Sprintf("scagent %s %s %s", e.Command, printable.Text(quoteWords(flags)), shownArgs(args, maxPastedArgs))
	if len(quoted) == 0 {
		return line
	}
	return line + " " + orEllipsis(strings.Join(quoted, " "), maxPastedArgs)
}

func shownArgs(args []string, maxBytes int) string {
	setsVariable := func(arg string) bool {
		name, _, _ := strings.Cut(arg, "=")
		return strings.HasSuffix(name, "-env")
	}
	if slices.ContainsFunc(args, setsVariable) {
		return "…"
	}
	return orEllipsis(quoteWords(args), maxBytes)
}

// orEllipsis returns a text if it is short and printable.
func orEllipsis(text string, maxBytes int) string {
	if len(text) > maxBytes || text != printable.Text(text) {
		return "…"
	}
	return text
}

func quoteWords(words []string) string { return strings.Join(lists.Map(words, tasks.QuoteWord), " ") }
