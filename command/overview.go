package command

import (
	"fmt"
	"strings"
)

const overviewUsage = "Usage: scagent COMMAND [ARG…]\n\n"

// quickStart contains the first examples in the overview and the manual. They are indented by four
// spaces, because scripts take lines indented by two to be the list of commands.
const quickStart = `Start "scagent agent" on each of your machines. Then run work from any of them:

    scagent submit -project make
    scagent map -project gzip -k ::: logs/*.log
    scagent submit -all hostname
`

// introduction opens the full overview and the manual. It extends quickStart with a Python example.
const introduction = "scagent runs commands on the machines you already have.\n" + quickStart + `
In Python, the package scagent replaces ProcessPoolExecutor (see docs/guide/python.md):

    with scagent.Executor() as pool:
        scores = list(pool.map(score, grid))
`

// overview returns the text of "scagent help": the introduction, and all commands and topics.
func overview() string {
	var b strings.Builder
	b.WriteString(overviewUsage + introduction)

	for _, g := range commandGroups() {
		b.WriteString(g.String())
	}

	b.WriteString("\nFor details, see \"scagent help COMMAND\" or \"scagent help TOPIC\".\n")
	fmt.Fprintf(&b, "Topics: %s.\n", strings.Join(topicNames(), ", "))
	return b.String()
}

// String returns the group's section of the overview.
func (g commandGroup) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n%s:\n", g.title)
	for _, c := range g.commands {
		fmt.Fprintf(&b, "  %-11s %s\n", c.name, c.synopsis)
	}
	return b.String()
}
