package command

import (
	"fmt"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
)

// On a terminal, -h must fit the default window of 80 by 24 together with the next prompt. Otherwise the usage and the
// examples, which come first, would scroll away.
const (
	screenColumns = 80
	screenRows    = 23

	briefUsages   = 2
	briefExamples = 3
)

// helpFor returns the text of -h. Files and pipes always get the complete help, because scripts read it.
func (c *subcommand) helpFor(e *cmdutil.Env) string {
	m := c.manual()
	if full := m.String(); !e.Terminal || rowsOf(full) <= screenRows {
		return full
	}
	return m.brief()
}

// rowsOf returns how many rows a text fills on the screen, including wrapped lines.
func rowsOf(text string) (rows int) {
	for line := range strings.Lines(text) {
		columns := len([]rune(strings.TrimSuffix(line, "\n")))
		rows += max(1, (columns+screenColumns-1)/screenColumns)
	}
	return rows
}

// brief returns the usage, the first examples and the most used options.
func (m manual) brief() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Usage: %s\n", strings.Join(firstLines(m.Usage, briefUsages), "\n       "))
	fmt.Fprintf(&b, "\n%s%s.\n", strings.ToUpper(m.Synopsis[:1]), m.Synopsis[1:])
	fmt.Fprintf(&b, "\nExample:\n  %s\n", strings.Join(firstLines(m.Example, briefExamples), "\n  "))
	if m.MostUsed != "" {
		fmt.Fprintf(&b, "\n%s%s\n", mostUsedHeading, m.MostUsed)
	}

	fmt.Fprintf(&b, "\nFor details and all options: scagent help %s\n", m.Name)
	return b.String()
}

func firstLines(text string, n int) []string {
	lines := strings.Split(text, "\n")
	return lines[:min(n, len(lines))]
}

// overviewFor returns the text of "scagent -h": a short version for a terminal, and the full
// overview otherwise.
func overviewFor(isTerminal bool) string {
	if !isTerminal {
		return overview()
	}

	var b strings.Builder
	b.WriteString(overviewUsage + quickStart)

	groups := commandGroups()
	b.WriteString(groups[0].String())

	var others []string
	for _, g := range groups[1:] {
		others = append(others, lists.Map(g.commands, func(c subcommand) string { return c.name })...)
	}
	for _, line := range wrap("Other commands: "+strings.Join(others, " "), screenColumns) {
		b.WriteString("\n" + line)
	}

	b.WriteString("\nFor all commands and topics: scagent help. For one command: scagent COMMAND -h\n")
	return b.String()
}
