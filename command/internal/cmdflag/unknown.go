package cmdflag

import (
	"errors"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// foreignFlags maps flags that new users know from docker, kubectl, ssh, ansible and Serf to hints.
// The hint comes from the first row whose words include the unknown flag, and whose needs is a flag
// of this command. Each hint says what its suggestion is for, because tools use the same letter for
// different things.
var foreignFlags = []struct{ words, needs, hint string }{
	// Commands that start jobs.
	{"host hosts H node nodes worker workers target limit machine", "on", "to choose hosts, use -on NAME,…"},
	{"i", "tty", "to send standard input, use -stdin; hint: for a terminal, use -tty; hint: to choose hosts, use -on NAME,…"},
	{"it ti t tt", "tty", "for an interactive terminal, use -tty"},
	{"interactive", "stdin", "to send standard input, use -stdin"},
	{"inventory", "on", "to choose hosts, use -on NAME,… or -all; hint: list them with: scagent members"},
	{"l", "on", "to choose hosts by name, use -on NAME,…, and by label, -where EXPR"},
	{"d background async B", "detach", "to run the job in the background, use -detach"},
	{"e environment extra-vars", "env", "to set an environment variable, use -env NAME=VALUE"},
	{"env-file", "options", "pass each variable with -env NAME=VALUE, or list them in a file for -options"},
	{"v volume", "project", "to upload files, use -project or -in FILE"},
	{"cache-dir", "joblog", "map has no cache directories; only submit does"},
	{"input upload copy", "in", "to upload a file, use -in FILE"},
	{"o output download", "out", "to download a result, use -out GLOB; hint: for JSON output, use -json"},
	{"w workdir cwd chdir", "dir", "to run in a directory on the worker, use -dir DIR; hint: to run in a copy of this one, use -project"},
	{"c command a args m module-name", "shell", "to run a shell command, use -shell 'COMMAND'"},
	{"script", "file", "to upload and run a script, use -file PATH"},
	{"f filename", "task", "to run a script, use -file PATH; hint: for a task in JSON, use -task FILE; hint: to limit how many hosts run at once, use -j N"},
	{"forks serial parallel parallelism concurrency", "j", "to limit how many tasks run at once, use -j N"},
	{"replicas count", "one", "to run on several workers, use -n N"},
	{"cpus cpu cores", "slots", "to set the number of CPU slots, use -slots N"},
	{"memory mem", "need", "to reserve memory, use -need memory=8GB"},
	{"gpus gpu", "need", "to reserve a GPU, use -need gpu=1"},
	{"restart retries", "retry", "to repeat a failed task, use -retry N"},
	{"schedule cron", "every", "to repeat the job, use -every DURATION or -every 'CRON'"},
	{"check", "dry-run", "to see what would run, use -dry-run"},
	{"rm", "project", "remove it, because a task's work directory is always removed"},
	{"wait attach", "project", "remove it, because the command waits unless you add -detach"},
	{"p publish port L", "project", "to reach a port of a running task, use scagent forward ID PORT"},
	{"u user become b sudo privileged", "project", "tasks run as the user that the worker's agent chooses, see -run-as in: scagent help agent"},

	// The agent.
	{"node hostname", "role", "to name this host, use -name NAME"},
	{"tag tags label labels", "data", "to label this host, use -data KEY=VALUE"},
	{"p port listen", "role", "to choose the address and port, use -bind ADDR:PORT"},
	{"d daemon detach background", "role", "the agent stays in the foreground, so to run it as a service, use scagent install"},
	{"v verbose debug", "log-level", "for more detail, use -log-level DEBUG"},
	{"event-handler", "on-event", "use -on-event, see: scagent help hooks"},
	{"encrypt token", "secret-file", "to give the pool's secret, use -secret-file FILE"},
	{"retry-join tracker", "join", "to join a pool at an address, use -join ADDRESS"},

	// Commands that show or stop things.
	{"node host", "where", `to select a host, use -where 'name == "NAME"'`},
	{"tag label labels selector l filter", "where", `to select hosts by label, use -where 'data.KEY == "VALUE"'`},
	{"w", "watch", "to keep the list up to date, use -watch"},
	{"follow", "f", "to follow the output, use -f"},
	{"tail n", "f", "for the last lines, pipe the output into tail"},
	{"p previous", "attempt", "for the output of an earlier attempt, use -attempt N"},
	{"a all A all-namespaces", "pool", "finished jobs are listed too, up to -limit N; hint: for the unfinished jobs of all hosts, use -pool"},
	{"filter status", "state", "to list only some tasks, use -state STATE,…"},
	{"w watch", "pool", "for a live view, use scagent top"},
	{"f force s signal", "kill", "to kill the tasks at once, use -kill"},
	{"o output format", "json", "for JSON output, use -json"},
	{"quiet silent", "q", "to hide notes, use -q"},
	{"rpc-addr H context server", "addr", "to choose the agent, use -addr ADDRESS"},
	{"rpc-addr", "http", "to serve the API over TCP, use -http ADDRESS"},
}

// programFlags are the flags after which the operands are the arguments of a script or a function.
var programFlags = []string{"file", "js", "func", "py", "node"}

// unknown returns the error for an argument that is not a flag of this command.
func (f *Set) unknown(arg string) error {
	flag, _, _ := strings.Cut(arg, "=")
	message := "unknown flag " + phrase.Shorten(flag, 40)

	if hint := f.hintFor(strings.TrimPrefix(flag[1:], "-")); hint != "" {
		message += "; hint: " + hint
	}
	return errors.New(message)
}

// hintFor says what to use instead of an unknown flag, or returns "" if that is not clear.
func (f *Set) hintFor(name string) string {
	if own := f.Others[name]; own != "" {
		return "use " + own
	}

	near := text.Nearest(name, f.Names())
	if near == "" && !f.Mixed && len(f.Given(programFlags...)) > 0 {
		return "if it is meant for your program, put -- before it"
	}

	for _, row := range foreignFlags {
		if f.Std.Lookup(row.needs) != nil && slices.Contains(strings.Fields(row.words), name) {
			return row.hint
		}
	}
	if near != "" {
		return "did you mean -" + near + "?"
	}
	return ""
}
