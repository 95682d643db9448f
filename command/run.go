package command

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/mitchellh/cli"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// taskCommands are the commands that pass on the exit status of their tasks. When scagent itself
// fails, they exit with ExitOwn, so that scripts can tell the difference. retry passes on the
// status only with -wait, so it returns ExitOwn itself.
var taskCommands = []string{"submit", "map", "attach", "wait", "exec"}

// Run runs the command, prints its error, and returns the exit status.
func (c *subcommand) Run(args []string) int {
	status, err := c.action.Run(c.env, args[1:]) // args[0] is the "--" that the function Run inserts
	if errors.Is(err, cmdflag.ErrHelp) {
		status, err = cmdutil.ExitOK, c.env.Write(c.helpFor(c.env))
	}

	switch {
	case err == nil:
		return status
	case errors.As(err, new(cmdutil.UsageError)):
		text := printable.Text(cmdutil.InTermsOfFlags(err.Error(), args))
		if !cmdmsg.HasHint(text) {
			text += "; hint: for usage, see: scagent " + c.name + " -h"
		}
		c.env.Error("%s", text)
		status = cmdutil.ExitUsage
	default:
		status = c.env.Fail(err)
	}

	if status != cmdutil.ExitPipe && slices.Contains(taskCommands, c.name) {
		return cmdutil.ExitOwn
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

// Run runs a command line, without the program's name, in env and returns the exit status.
func Run(env *Env, args []string) int {
	if len(args) == 0 {
		fmt.Fprint(env.Stderr, overviewFor(env.ErrTerminal))
		return cmdutil.ExitUsage
	}

	name, args := args[0], args[1:]
	if aliases[name] == "help" {
		if err := env.Write(overviewFor(env.Terminal)); err != nil {
			return env.Fail(err)
		}
		return cmdutil.ExitOK
	}

	c, ok := findCommand(name)
	if !ok {
		env.Error("%s", unknownCommand(name))
		return cmdutil.ExitUsage
	}

	// Aliases such as -version ignore further arguments.
	if strings.HasPrefix(name, "-") {
		args = nil
	}

	own := *env // the command may change it
	own.Command = c.name
	own.Began = time.Now()
	c.env = &own

	// mitchellh/cli parses its own flags up to a "--". The "--" after the command's name makes
	// it pass all further arguments to the command.
	factory := func() (cli.Command, error) { return &c, nil }
	line := &cli.CLI{
		Name:        "scagent",
		Args:        append([]string{c.name, "--"}, args...),
		Commands:    map[string]cli.CommandFactory{c.name: factory},
		HelpWriter:  env.Stdout,
		ErrorWriter: env.Stderr,
	}

	status, err := line.Run()
	if err != nil {
		return env.Fail(err)
	}
	return status
}
