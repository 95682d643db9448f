package cmdutil

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// maxShownArgs is the length in bytes up to which LineWith repeats the command's arguments.
const maxShownArgs = 300

// maxPastedArgs is the length in bytes up to which LineOf repeats arguments. It exceeds
// maxShownArgs because that command is printed on a line of its own.
const maxPastedArgs = 2000

// LineWith returns the current command line with flags added, for use in a hint. The original
// arguments are replaced by an ellipsis if they are long or may contain secrets.
func (e *Env) LineWith(flags ...string) string {
	return fmt.Sprintf("scagent %s %s %s", e.Command, printable.Text(quoteWords(flags)), shownArgs(e.Args, maxShownArgs))
}

// LineOf returns a command line for the current command that consists of flags, args and quoted, in
// that order. The words in quoted must already be quoted for the shell. As in LineWith, an ellipsis
// replaces arguments that are long or may contain secrets.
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

// orEllipsis returns text, or "…" if it is longer than maxBytes or not printable.
func orEllipsis(text string, maxBytes int) string {
	if len(text) > maxBytes || text != printable.Text(text) {
		return "…"
	}
	return text
}

func quoteWords(words []string) string { return strings.Join(lists.Map(words, tasks.QuoteWord), " ") }
