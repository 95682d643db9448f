package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/mitchellh/cli"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// subcommand is a command such as submit in "scagent submit". It is a cli.Command.
type subcommand struct {
	name, synopsis string
	action
}

// commands returns all commands, in the order in which help lists them.
func commands() []subcommand {
	return []subcommand{
		{"agent", "run an agent in the foreground", withOwnParser(agentFlags, runAgent)},
		{"submit", "run a task on one, some or all workers, and wait for it", withOptions(submitFlags, runSubmit)},
		{"map", "run one command per input over all workers", withOptions(mapFlags, runMap)},
		{"members", "who is in the pool", withOptions(membersFlags, runMembers)},
		{"tasks", "tasks of this agent (alias: ps)", withAgent(tasksFlags, runTasks)},
		{"status", "show one task or run", withAgent(onlyCommon(checkIDs), runStatus)},
		{"logs", "output of a task or run; -f follows", withAgent(logsFlags, runLogs)},
		{"wait", "wait for tasks; exit status as submit's", withAgent(waitFlags, runWait)},
		{"fetch", "bring back the files that a detached run has made", withAgent(fetchFlags, runFetch)},
		{"cancel", "stop what runs, drop what is queued", withAgent(cancelFlags, runCancel)},
		{"retry", "run the tasks of a job once more that did not succeed", withAgent(retryFlags, runRetry)},
		{"keep", "name the hosts that keep detached jobs, or list them", withAgent(keepFlags, runKeep)},
		{"event", "send an event on the bus, or ask for replies", withOptions(eventFlags, runEvent)},
		{"monitor", "print events, member changes and task changes as they happen", withAgent(onlyCommon(checkPatterns), runMonitor)},
		{"top", "the pool in the terminal, live", withOptions(topFlags, runTop)},
		{"ui", "print and open the address of the web page", withAgent(uiFlags, runUI)},
		{"available", "take this node's worker out of use, or put it back", withAgent(onlyCommon(checkOnOff), runAvailable)},
		{"drain", "take no new tasks, wait for running ones", withAgent(onlyCommon(noOperands), runDrain)},
		{"data", "print, set or replace this node's data", withAgent(onlyCommon(checkData), runData)},
		{"invite", "print the line that adds another host to the pool", withAgent(inviteFlags, runInvite)},
		{"join", "join a pool by an invitation, or at an address", withOptions(joinFlags, runJoin)},
		{"leave", "make the agent leave the pool and end", withAgent(onlyCommon(noOperands), runLeave)},
		{"force-leave", "remove a member that failed for good", withAgent(onlyCommon(checkMember), runForceLeave)},
		{"remove", "shut hosts out of a pool with a secret, for good", withAgent(removeFlags, runRemove)},
		{"secret", "make, show or replace the cluster's secret", withOptions(secretFlags, runSecret)},
		{"info", "show this agent: version, addresses, posture, limits, counters", withAgent(onlyCommon(noOperands), runInfo)},
		{"doctor", "find out why nodes do not see each other or get no work", withOptions(onlyCommon(checkAddrs), runDoctor)},
		{"install", "install and start agents over ssh", withOptions(installFlags, runInstall)},
		{"config", "check or show the configuration of an agent", withOwnParser(noFlags, runConfig)},
		{"bench", "measure this cluster", withOptions(benchFlags, runBench)},
		{"journal", "check or repair an agent's tasks on disk", withOptions(journalFlags, runJournal)},
		{"demo", "a small cluster inside this process, running a task of every kind", withOptions(demoFlags, runDemo)},
		{"completion", "print the completion script of a shell", withOwnParser(noFlags, runCompletion)},
		{"man", "print the manual page, or the same as Markdown", withOptions(onlySwitch("markdown", "print Markdown instead"), runMan)},
		{"version", "print the version", withOptions(onlySwitch("json", "print JSON"), runVersion)},
		{"help", "help on a command or a topic", withOptions(noFlags, runHelp)},
	}
}

func commandNames() []string {
	return each(commands(), func(c subcommand) string { return c.name })
}

// findCommand returns the command with the name or alias.
func findCommand(name string) (subcommand, bool) {
	name = cmp.Or(aliases[name], name)
	for _, c := range commands() {
		if c.name == name {
			return c, true
		}
	}
	return subcommand{}, false
}

// aliases are other names of commands.
var aliases = map[string]string{"ps": "tasks", "-h": "help", "-help": "help", "--help": "help", "-v": "version", "-version": "version", "--version": "version"}

// taskCommands are the commands whose exit status is that of tasks. For errors of scagent itself they
// exit with exitOwn.
var taskCommands = []string{"submit", "map", "wait"}

// usageError is an error in the arguments of a command.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// Synopsis returns the purpose of the command, on one line.
func (c *subcommand) Synopsis() string { return c.synopsis }

// Help returns the manual of the command.
func (c *subcommand) Help() string { return c.manual().String() }

// Run runs the command, prints its error, and returns the exit status.
func (c *subcommand) Run(args []string) int {
	status, err := c.run(c.env, args[1:]) // without the "--" of function Run
	if errors.Is(err, errHelp) {
		status, err = exitOK, c.env.write(c.Help())
	}
	switch {
	case err == nil:
		return status
	case errors.As(err, new(usageError)):
		fmt.Fprintf(c.env.Stderr, "scagent %s: %s (see: scagent %s -h)\n", c.name, clean(err.Error()), c.name)
		status = exitUsage
	default:
		status = c.env.fail(err)
	}
	if status != exitPipe && slices.Contains(taskCommands, c.name) {
		return exitOwn
	}
	return status
}

// Main runs the command line, without the program's name, and returns the exit
// status of the process.
func Main(args []string) int {
	catchSIGPIPE()
	fixUmask()
	addShellToPath()
	return Run(NewEnv(), args)
}

// catchSIGPIPE makes a write to a closed standard output return an error. Otherwise SIGPIPE would end
// this process, and submit could not stop its tasks. SIGPIPE is not ignored, because the programs that
// an agent starts would ignore it too.
func catchSIGPIPE() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// Run runs a command line in an Env.
func Run(env *Env, args []string) int {
	if len(args) == 0 {
		fmt.Fprint(env.Stderr, overview())
		return exitUsage
	}
	name, args := args[0], args[1:]
	c, ok := findCommand(name)
	if !ok {
		env.note("%s", unknownCommand(name))
		return exitUsage
	}
	if strings.HasPrefix(name, "-") {
		args = nil
	}
	own := *env // the command may change it
	c.env = &own
	factory := func() (cli.Command, error) { return &c, nil }
	// mitchellh/cli parses its own flags up to a "--". The "--" after the command's name makes
	// it pass all further arguments to the command.
	line := &cli.CLI{
		Name: "scagent", Args: append([]string{c.name, "--"}, args...), Commands: map[string]cli.CommandFactory{c.name: factory},
		HelpWriter: env.Stdout, ErrorWriter: env.Stderr,
	}
	status, err := line.Run()
	if err != nil {
		return env.fail(err)
	}
	return status
}

func unknownCommand(name string) string {
	short := shorten(name, 40)
	if strings.HasPrefix(name, "-") {
		return fmt.Sprintf("unknown flag %s; flags come after a command's name, see: scagent help", clean(short))
	}
	if near := text.Nearest(name, commandNames()); near != "" {
		return fmt.Sprintf("unknown command %q; did you mean %s?", short, near)
	}
	return fmt.Sprintf("unknown command %q; see: scagent help, and to run a program elsewhere: scagent submit %s", short, clean(short))
}

// action parses the arguments of a command and runs it.
type action struct {
	flags func() *flagSet // for the help
	run   func(e *Env, args []string) (status int, err error)
	env   *Env // set by function Run
}

// withOwnParser returns the action of a command that parses its arguments itself. define adds its flags.
func withOwnParser[O any](define func(*O, *flagSet), run func(e *Env, args []string) (int, error)) action {
	return action{flags: func() *flagSet { return newFlags(define, new(O)) }, run: run}
}

// withOptions returns the action of a command whose options have the type O. define adds the flags
// that set them.
func withOptions[O any](define func(*O, *flagSet), run func(e *Env, o *O, operands []string) (int, error)) action {
	return withOwnParser(define, func(e *Env, args []string) (int, error) {
		o := new(O)
		operands, err := newFlags(define, o).parse(args)
		if err != nil {
			return 0, usageError{err}
		}
		if o, ok := any(o).(interface{ shared() *common }); ok {
			e.quiet = o.shared().quiet
		}
		return run(e, o, operands)
	})
}

// withAgent is withOptions for a command that calls the agent. O has a field common.
func withAgent[O any, P interface {
	*O
	shared() *common
}](define func(*O, *flagSet), run func(ctx context.Context, e *Env, cl *client.Client, o *O, operands []string) (int, error)) action {
	return withOptions(define, func(e *Env, o *O, operands []string) (int, error) {
		cl, err := e.connect(P(o).shared())
		if err != nil {
			return 0, err
		}
		defer cl.Close()
		return run(context.Background(), e, cl, o, operands)
	})
}

// onlyCommon returns a function that defines the common flags alone. check validates the operands.
func onlyCommon(check func(operands []string) error) func(*common, *flagSet) {
	return func(o *common, f *flagSet) {
		f.finish = check
		o.define(f)
	}
}

// noOptions are the options of a command that has none.
type noOptions struct{}

// noFlags defines no flags, and allows any operands.
func noFlags(_ *noOptions, f *flagSet) { f.finish = func([]string) error { return nil } }

// onlySwitch returns a function that defines a single switch.
func onlySwitch(name, usage string) func(*bool, *flagSet) {
	return func(value *bool, f *flagSet) { f.boolean(value, name, usage) }
}
