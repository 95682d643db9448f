package command

import (
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// unknownCommand returns the error message for a name that is not a command.
func unknownCommand(name string) string {
	short := tasks.Shorten(name, 40)
	if strings.HasPrefix(name, "-") {
		return fmt.Sprintf("unknown flag %s; flags come after a command's name, see: scagent help", printable.Text(short))
	}

	if hint := hintForWord(name); hint != "" {
		return fmt.Sprintf("unknown command %q; %s", name, hint)
	}
	if near := text.Nearest(name, commandNames()); near != "" {
		return fmt.Sprintf("unknown command %q; did you mean %s?", short, near)
	}
	return fmt.Sprintf("unknown command %q; see: scagent help, and to run a program elsewhere: scagent submit %s", short, printable.Text(tasks.QuoteWord(short)))
}

// hintForWord names the command for a word that users know from other tools, or returns "".
// The nearest spelling would mislead for these, as top does for stop.
func hintForWord(word string) string {
	switch word {
	case "jobs", "queue":
		return "to list the jobs: scagent tasks"
	case "ls":
		return "to list the jobs: scagent tasks, and the hosts: scagent members"
	case "kill":
		return "to stop a job: scagent cancel ID"
	case "stop":
		return "to stop a job: scagent cancel ID, and this host's agent: scagent leave"
	case "tags":
		return "to set this node's data, which -where selects by: scagent data KEY=VALUE"
	case "query":
		return "to run a command on all hosts: scagent submit -all COMMAND, and to ask their hooks: scagent event -request NAME"
	case "keygen":
		return "to make the pool's secret: scagent secret new"
	case "keys":
		return "to show or replace the pool's secret, see: scagent secret -h"
	case "reachability", "rtt":
		return "to check the connections between hosts: scagent doctor, and their speed: scagent bench"
	case "shell":
		return "for a shell inside a task: scagent exec ID, and on a worker: scagent submit -tty sh"
	}
	return ""
}
