package command

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// unknownCommand returns the error message for a name that is not a command.
func unknownCommand(name string) string {
	short := tasks.Shorten(name, 40)
	if strings.HasPrefix(name, "-") {
		return fmt.Sprintf("unknown flag %s; flags go after the command's name, see: scagent help", printable.Text(short))
	}

	if hint := hintForWord(name); hint != "" {
		return fmt.Sprintf("unknown command %q; %s", name, hint)
	}
	if _, err := exec.LookPath(name); err == nil {
		return fmt.Sprintf("unknown command %q; to run that program on a worker: scagent submit %s", short, printable.Text(tasks.QuoteWord(short)))
	}
	if near := text.Nearest(name, commandNames()); near != "" {
		return fmt.Sprintf("unknown command %q; did you mean %s?", short, near)
	}
	return fmt.Sprintf("unknown command %q; for a list of commands, see: scagent help", short)
}

// foreignCommands has the commands of docker, kubectl, ssh, ansible, Serf, GNU parallel and Slurm that new users try.
// Each hint states its purpose, so that a reader who meant something else can tell.
var foreignCommands = []struct{ words, hint string }{
	{"run create execute command sbatch srun", "to run a command on a worker: scagent submit COMMAND"},
	{"ssh", "to run a command on one host: scagent submit -on HOST COMMAND, and for a shell there: scagent submit -on HOST -tty sh"},
	{"shell sh bash debug", "for a shell inside a task: scagent exec ID, and on a worker: scagent submit -tty sh"},
	{"all ansible playbook play pssh clush", "to run a command on all hosts: scagent submit -all COMMAND"},
	{"query", "to run a command on all hosts: scagent submit -all COMMAND, and to ask their hooks: scagent event -request NAME"},
	{"parallel xargs", "to run a command for each input: scagent map COMMAND ::: INPUT…"},
	{"apply", "to run a command: scagent submit COMMAND, and a task from a JSON file: scagent submit -task FILE"},
	{"build", "to build this directory on a worker: scagent submit -project make"},
	{"schedule cron cronjob", "to run a command regularly: scagent submit -every 1h COMMAND"},

	{"jobs job queue pods pod containers container history squeue", "to list jobs: scagent tasks"},
	{"nodes node hosts host workers worker peers machines inventory cluster cluster-info pool sinfo", "to list hosts: scagent members"},
	{"ls list get", "to list jobs: scagent tasks, and hosts: scagent members"},
	{"describe inspect show", "for the details of a job: scagent status ID, and of hosts: scagent members -json"},
	{"facts", "to see what is known about each host: scagent members -json"},
	{"stats watch", "to watch the pool: scagent top"},
	{"dashboard web", "to open the pool's web page: scagent ui"},
	{"events", "to print events as they happen: scagent monitor"},
	{"tail follow output", "to follow a job's output: scagent logs -f ID"},
	{"ping reachability rtt health", "to check the connections between hosts: scagent doctor, and their speed: scagent bench"},

	{"kill abort scancel", "to stop a job: scagent cancel ID"},
	{"stop down shutdown", "to stop a job: scagent cancel ID, and this host's agent: scagent leave"},
	{"rm delete", "to stop a job: scagent cancel ID, and to delete a finished one: scagent forget ID"},
	{"restart rerun", "to run a job's failed tasks again: scagent retry ID"},
	{"pause unpause suspend resume hold", "to stop starting a job's tasks: scagent change -hold ID, and to continue: scagent change -release ID"},
	{"scale edit patch", "to change how many of a job's tasks run at once: scagent change -j N ID"},
	{"prune clean gc", "to clear caches: scagent cache -clear, and to delete a finished job: scagent forget ID"},

	{"cp scp copy rsync sync upload download", "to send files with a job, use -project or -in with scagent submit; to download its results: scagent fetch ID"},
	{"pull push images image", "to run a command in a container image: scagent submit -image IMAGE COMMAND; to list cached images: scagent cache"},
	{"port-forward port expose tunnel proxy", "to reach a port of a running task: scagent forward ID PORT"},

	{"start up init serve server daemon swarm", "to start an agent on this host: scagent agent, and as a service on others: scagent install HOST…"},
	{"add connect login", "to add a host, run scagent agent on it; with a secret, first run scagent invite here"},
	{"cordon uncordon taint", "to stop this host from taking tasks: scagent available off, and to resume: scagent available on"},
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
