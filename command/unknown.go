package command

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// unknownCommand returns the error message for a name that is not a command.
func unknownCommand(name string) string {
	short := phrase.Shorten(name, 40)
	if strings.HasPrefix(name, "-") {
		return fmt.Sprintf("unknown flag %s; hint: put flags after the command, as in: scagent COMMAND -FLAG", printable.Text(short))
	}

	if hint := hintForWord(name); hint != "" {
		return fmt.Sprintf("unknown command %q; hint: %s", name, hint)
	}
	if _, err := exec.LookPath(name); err == nil {
		return fmt.Sprintf("unknown command %q; hint: to run that program on a worker: scagent submit %s", short, printable.Text(tasks.QuoteWord(short)))
	}
	if near := text.Nearest(name, commandNames()); near != "" {
		return fmt.Sprintf("unknown command %q; hint: did you mean %s?", short, near)
	}
	return fmt.Sprintf("unknown command %q; hint: for a list of commands, see: scagent help", short)
}

// foreignCommands maps commands that new users know from docker, kubectl, ssh, ansible, Serf, GNU
// parallel and Slurm to hints. Each hint says what the suggested command is for, so that a user who
// meant something else can tell.
var foreignCommands = []struct{ words, hint string }{
	{"run create execute command sbatch srun", "to run a command on a worker: scagent submit COMMAND"},
	{"ssh", "to run a command on one host: scagent submit -on HOST COMMAND; hint: for a shell on one host: scagent submit -on HOST -tty sh"},
	{"shell sh bash debug", "for a shell inside a task: scagent exec ID; hint: for a shell on a worker: scagent submit -tty sh"},
	{"all ansible playbook play pssh clush", "to run a command on all hosts: scagent submit -all COMMAND"},
	{"query", "to run a command on all hosts: scagent submit -all COMMAND; hint: to query the hosts' hooks: scagent event -request NAME"},
	{"parallel xargs", "to run a command for each input: scagent map COMMAND ::: INPUT…"},
	{"apply", "to run a command: scagent submit COMMAND; hint: to run a task from a JSON file: scagent submit -task FILE"},
	{"build", "to build this directory on a worker: scagent submit -project make"},
	{"schedule cron cronjob", "to run a command regularly: scagent submit -every 1h COMMAND"},

	{"jobs job queue pods pod containers container history squeue", "to list jobs: scagent tasks"},
	{"nodes node hosts host workers worker peers machines inventory cluster cluster-info pool sinfo", "to list hosts: scagent members"},
	{"ls list get", "to list jobs: scagent tasks; hint: to list hosts: scagent members"},
	{"describe inspect show", "for the details of a job: scagent status ID; hint: for the details of hosts: scagent members -json"},
	{"facts", "to see what is known about each host: scagent members -json"},
	{"stats watch", "to watch the pool: scagent top"},
	{"dashboard web", "to open the pool's web page: scagent ui"},
	{"events", "to print events as they happen: scagent monitor"},
	{"tail follow output", "to follow a job's output: scagent logs -f ID"},
	{"ping reachability rtt health", "to check the connections between hosts: scagent doctor; hint: to measure the pool's speed: scagent bench"},

	{"kill abort scancel", "to stop a job: scagent cancel ID"},
	{"stop down shutdown", "to stop a job: scagent cancel ID; hint: to stop this host's agent: scagent leave"},
	{"rm delete", "to stop a job: scagent cancel ID; hint: to delete a finished job: scagent forget ID"},
	{"restart rerun", "to rerun a job's failed tasks: scagent retry ID"},
	{"pause unpause suspend resume hold", "to stop starting a job's tasks: scagent change -hold ID; hint: to resume the job: scagent change -release ID"},
	{"scale edit patch", "to change how many of a job's tasks run at once: scagent change -j N ID"},
	{"prune clean gc", "to clear caches: scagent cache -clear; hint: to delete a finished job: scagent forget ID"},

	{"cp scp copy rsync sync upload download", "to upload files with a job, add -project or -in to scagent submit; hint: to download a job's results: scagent fetch ID"},
	{"pull push images image", "to run a command in a container image: scagent submit -image IMAGE COMMAND; hint: to list cached images: scagent cache"},
	{"port-forward port expose tunnel proxy", "to reach a port of a running task: scagent forward ID PORT"},

	{"start up init serve server daemon swarm", "to start an agent on this host: scagent agent; hint: to install it as a service: scagent install [HOST…]"},
	{"add connect login", "to add a host, run this on it: scagent agent; hint: if the pool has a secret, first run this here: scagent invite"},
	{"cordon uncordon taint", "to stop this host from taking tasks: scagent available off; hint: to take tasks again: scagent available on"},
	{"tags tag label labels annotate", "to label this host, for use with -where: scagent data KEY=VALUE"},
	{"keygen", "to create the pool's secret: scagent secret new"},
	{"keys secrets token", "to show or replace the pool's secret, see: scagent secret -h"},
}

// hintForWord tells a user who typed another tool's command what to use instead. It returns "" for any other word.
func hintForWord(word string) string {
	for _, c := range foreignCommands {
		if slices.Contains(strings.Fields(c.words), word) {
			return c.hint
		}
	}
	return ""
}
