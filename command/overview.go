package command

import (
	"fmt"
	"strings"
)

// introduction begins the overview and the manual. Its examples are indented by four spaces, because
// scripts read the lines with two as the list of commands.
const introduction = `scagent spreads work over the machines you have. Start "scagent agent" on each; they find each
other. Then, on any of them:

    scagent submit -project make
    scagent map -project gzip -k ::: logs/*.log
    scagent submit -all hostname

In Python, the package scagent replaces ProcessPoolExecutor (see docs/guide/python.md):

    with scagent.Executor() as pool:
        scores = list(pool.map(score, grid))
`

// overview is the help of scagent itself.
func overview() string {
	var b strings.Builder
	b.WriteString("Usage: scagent COMMAND [ARG…]\n\n")
	b.WriteString(introduction)

	for _, g := range commandGroups() {
		fmt.Fprintf(&b, "\n%s:\n", g.title)
		for _, c := range g.commands {
			fmt.Fprintf(&b, "  %-11s %s\n", c.name, c.synopsis)
		}
	}

	b.WriteString("\n\"scagent COMMAND -h\" and \"scagent help TOPIC\" say more.\n")
	fmt.Fprintf(&b, "Topics: %s.\n", strings.Join(topicNames(), ", "))
	return b.String()
}
