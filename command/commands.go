package command

import (
	"cmp"

	"github.com/scagent/scagent/command/internal/admin"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/calls"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/demo"
	"github.com/scagent/scagent/command/internal/install"
	"github.com/scagent/scagent/command/internal/jobcmd"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/mapcmd"
	"github.com/scagent/scagent/command/internal/retry"
	"github.com/scagent/scagent/command/internal/submit"
)

// subcommand is a command such as submit in "scagent submit". It is a cli.Command.
type subcommand struct {
	name     string
	synopsis string
	action   cmdutil.Action
	env      *cmdutil.Env // set by the package-level Run
}

// commandGroup is a titled section in the list of commands that "scagent help" prints.
type commandGroup struct {
	title    string
	commands []subcommand
}

// commandGroups returns the commands grouped by purpose, with the most used ones first.
func commandGroups() []commandGroup {
	return []commandGroup{
		{title: "Daily work", commands: []subcommand{
			{name: "submit", synopsis: "run a command on one, some or all workers", action: submit.Command},
			{name: "map", synopsis: "run a command once for each input, in parallel", action: mapcmd.Command},
			{name: "tasks", synopsis: "list jobs and their tasks (alias: ps)", action: jobcmd.TasksCommand},
			{name: "status", synopsis: "show the progress and details of a job or task", action: jobcmd.StatusCommand},
			{name: "logs", synopsis: "print the output of a job or task", action: jobcmd.LogsCommand},
			{name: "cancel", synopsis: "stop a job or task", action: jobcmd.CancelCommand},
			{name: "members", synopsis: "list the hosts in the pool", action: admin.MembersCommand},
			{name: "top", synopsis: "show a live view of the pool in the terminal", action: admin.TopCommand},
		}},
		{title: "More on jobs", commands: []subcommand{
			{name: "attach", synopsis: "follow a job from the start: its output, files and exit status", action: jobcmd.AttachCommand},
			{name: "wait", synopsis: "wait for jobs or tasks to finish, and exit as submit would", action: jobcmd.WaitCommand},
			{name: "fetch", synopsis: "download the result files of a job", action: jobcmd.FetchCommand},
			{name: "retry", synopsis: "rerun the tasks of a job that did not succeed", action: retry.Command},
			{name: "change", synopsis: "hold or release a job, or change its priority or -j limit", action: jobcmd.ChangeCommand},
			{name: "forget", synopsis: "delete finished jobs and their files", action: jobcmd.ForgetCommand},
			{name: "exec", synopsis: "run a command or a shell inside a task", action: jobcmd.ExecCommand},
			{name: "forward", synopsis: "forward a port of a running task to this host", action: jobcmd.ForwardCommand},
		}},
		{title: "Setting up a pool", commands: []subcommand{
			{name: "demo", synopsis: "run sample jobs on a small pool inside this process", action: demo.Command(Run)},
			{name: "agent", synopsis: "run an agent in the foreground", action: agentcmd.AgentCommand},
			{name: "invite", synopsis: "print a command that adds another host to the pool", action: admin.InviteCommand},
			{name: "join", synopsis: "join a pool using an invitation or an address", action: admin.JoinCommand},
			{name: "install", synopsis: "install the agent as a service, here or over ssh", action: install.Command},
			{name: "uninstall", synopsis: "remove that service, and keep the jobs and the secret", action: install.UninstallCommand},
			{name: "config", synopsis: "check or show an agent's configuration", action: agentcmd.ConfigCommand},
			{name: "secret", synopsis: "create, show or rotate the pool's secret", action: admin.SecretCommand},
			{name: "keep", synopsis: "choose or list the hosts that keep detached jobs", action: admin.KeepCommand},
		}},
		{title: "Watching a pool", commands: []subcommand{
			{name: "ui", synopsis: "print and open the address of the web page", action: admin.UICommand},
			{name: "info", synopsis: "show this agent's version, addresses, access and limits", action: admin.InfoCommand},
			{name: "doctor", synopsis: "find out why hosts cannot see each other or get no work", action: admin.DoctorCommand},
			{name: "monitor", synopsis: "print events, member changes and task changes as they happen", action: admin.MonitorCommand},
			{name: "bench", synopsis: "measure the speed of the pool", action: admin.BenchCommand},
		}},
		{title: "Managing hosts", commands: []subcommand{
			{name: "available", synopsis: "stop or resume accepting tasks on a host", action: admin.AvailableCommand},
			{name: "drain", synopsis: "reject new tasks, and wait for running ones", action: admin.DrainCommand},
			{name: "data", synopsis: "show or set a host's data (labels for -where)", action: admin.DataCommand},
			{name: "cache", synopsis: "list or clear the caches on one or more hosts", action: admin.CacheCommand},
			{name: "event", synopsis: "send an event to the pool, and optionally wait for replies", action: admin.EventCommand},
			{name: "journal", synopsis: "back up, check or repair an agent's job database", action: admin.JournalCommand},
			{name: "leave", synopsis: "make the agent leave the pool and exit", action: admin.LeaveCommand},
			{name: "force-leave", synopsis: "remove a member that has failed permanently", action: admin.ForceLeaveCommand},
			{name: "remove", synopsis: "permanently exclude hosts from a pool that has a secret", action: admin.RemoveCommand},
		}},
		{title: "About scagent", commands: []subcommand{
			{name: "help", synopsis: "print help on a command or a topic", action: cmdutil.WithOwnParser(cmdutil.NoFlags, parseHelp)},
			{name: "man", synopsis: "print the manual as a man page or as Markdown", action: cmdutil.WithOptions(cmdutil.OnlySwitch("markdown", "print Markdown instead"), runMan)},
			{name: "completion", synopsis: "print a shell completion script", action: cmdutil.WithOwnParser(cmdutil.NoFlags, runCompletion)},
			{name: "version", synopsis: "print the version", action: cmdutil.WithOptions(cmdutil.OnlySwitch("json", "print JSON"), runVersion)},
		}},
	}
}

// commands returns all commands, in the order in which help lists them.
func commands() []subcommand {
	var all []subcommand
	for _, g := range commandGroups() {
		all = append(all, g.commands...)
	}
	return all
}

// unlistedCommands returns the commands that are meant for programs rather than people. They don't
// appear in the help, the man page or shell completion.
func unlistedCommands() []subcommand {
	return []subcommand{
		{name: "calls", synopsis: "call a function for each line of JSON, for the Python and Node.js packages", action: calls.Command},
	}
}

func commandNames() []string {
	return lists.Map(commands(), func(c subcommand) string { return c.name })
}

// findCommand looks up a command by its name or one of its aliases.
func findCommand(name string) (subcommand, bool) {
	name = cmp.Or(aliases[name], name)
	for _, c := range append(commands(), unlistedCommands()...) {
		if c.name == name {
			return c, true
		}
	}
	return subcommand{}, false
}

// aliases maps each alternative name of a command to its real name.
var aliases = map[string]string{
	"ps":        "tasks",
	"-h":        "help",
	"-help":     "help",
	"--help":    "help",
	"-v":        "version",
	"-version":  "version",
	"--version": "version",
}

// Synopsis returns the purpose of the command, on one line.
func (c *subcommand) Synopsis() string { return c.synopsis }

// Help returns the manual of the command.
func (c *subcommand) Help() string { return c.manual().String() }
