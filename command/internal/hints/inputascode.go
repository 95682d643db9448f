package hints

import (
	"cmp"
	"slices"
	"strings"

	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

// WarnOfInputAsCode prints a warning if a shell would read the inputs as a part of its script.
func WarnOfInputAsCode(parser *replacement.Parser, o *jobflags.Program, note func(string)) {
	switch {
	case o.Shell == "":
		warnOfInputInScript(parser, o.Operands, note)
	case shell.ReparsesPlaceholder(markInputs(parser, o.Shell)):
		note("-shell has a placeholder in the script of another shell, where an input such as $(…) can run as code; " + hintOfArgument(parser))
	case shell.ComputesPlaceholder(markInputs(parser, o.Shell)):
		note("-shell has a placeholder in arithmetic, where an input such as $(…) can run as code; " +
			"hint: unless all inputs are numbers, use expr, as in: $(expr {} + 1)")
	}
}

// warnOfInputInScript prints a warning if a command puts its input into the script of sh -c. Inputs get no quotes there.
func warnOfInputInScript(parser *replacement.Parser, command []string, note func(string)) {
	name, script := shell.ScriptIn(command)
	script = markInputs(parser, script)

	inputIsScript := script == shell.Placeholder // the inputs are meant as commands
	if strings.Contains(script, shell.Placeholder) && !inputIsScript {
		note("the " + name + " -c script has a placeholder, so an input such as $(…) can run as code, even in quotes; " + hintOfArgument(parser))
	}
}

func hintOfArgument(parser *replacement.Parser) string {
	return `hint: pass the input as an argument, as in: sh -c 'echo "$1"' sh ` + cmp.Or(parser.Whole, "{}")
}

// markInputs returns text with each replacement string changed to shell.Placeholder. {#} and {%}
// are always numbers, so they become "1" instead.
func markInputs(parser *replacement.Parser, text string) string {
	mark := shell.Placeholder
	in := &replacement.Input{Text: mark + "/" + mark}
	in.Columns = slices.Repeat([][]string{{in.Text}}, max(parser.Width, len(parser.Names)))

	return parser.Parse(text).Fill(in, func(value string) string {
		if strings.Contains(value, mark) {
			return mark
		}
		return "1"
	})
}
