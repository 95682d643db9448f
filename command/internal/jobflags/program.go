package jobflags

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Program says what a task runs.
type Program struct {
	// At most one of these is set. For a plain command, none is, and Operands holds the command.
	Shell, Script, JS, Function string
	python, node                string

	Operands    []string
	interpreter string

	Git       string
	ref       string
	noSubs    bool
	pre, post []string
}

// FileFlag defines -file.
func (o *Program) FileFlag(f *cmdflag.Set) {
	f.Text(&o.Script, "file", "upload the file `PATH` and run it, choosing the interpreter from its #! line or its extension")
	f.ScriptFlag = "file"
}

// ErrNothingToRun is the error that KindOf wraps if the job has no command.
var ErrNothingToRun = errors.New("nothing to run")

// KindOf returns which of the given flags says what to run, including its dash, or "" for a plain
// command. It returns an error if there are several, or if there is nothing to run. want lists the
// flags for that last error.
func (o *Job) KindOf(want string, flags ...string) (string, error) {
	given := o.Flags.Given(flags...)
	if o.HasCallee() && o.Git != "" { // here -git only says where the function's code is
		given = slices.DeleteFunc(given, func(flag string) bool { return flag == "-git" })
	}

	switch {
	case len(given) > 1:
		return "", fmt.Errorf("%s can't be used together", strings.Join(given, " and "))
	case len(given) == 1 && o.valueOf(given[0]) == "":
		return "", fmt.Errorf("%s is empty", given[0])
	case len(given) == 1:
		return given[0], nil
	case len(o.Operands) == 0 && o.Flags.IsSet("image"): // the image has a command
		return "", nil
	case len(o.Operands) == 0:
		return "", fmt.Errorf("%w: expected a command, %s", ErrNothingToRun, want)
	case o.Operands[0] == "":
		return "", errors.New("the command is empty: expected a program to run")
	}
	return "", nil
}

// setProgram sets what the task runs.
func (o *Job) setProgram(t *tasks.Task, note func(string)) error {
	switch {
	case o.Shell != "":
		t.Kind = tasks.Command
		t.Shell = o.Shell
		t.Interpreter = o.interpreter
	case o.Script != "":
		t.Kind = tasks.File
		t.Name = filepath.Base(o.Script)
		t.Interpreter = o.interpreter
		t.Args = lists.Map(o.Operands, tasks.JSONWord)
	case o.HasCallee():
		return o.setCallee(t, note)
	case o.Git != "":
		t.Kind = tasks.Git
		t.Argv = o.Operands
		return o.setRepository(t, note)
	case o.JS != "":
		source, err := readSource(o.JS)
		if err != nil {
			return fmt.Errorf("-js: %w", err)
		}
		t.Kind = tasks.JS
		t.Source = source
		t.Args = rawArgs(o.Operands)
	case o.Function != "":
		t.Kind = tasks.Function
		t.Name = o.Function
		t.Args = rawArgs(o.Operands)
	default:
		t.Kind = tasks.Command
		t.Argv = o.Operands
		t.Entrypoint = len(o.Operands) == 0 && o.image.name != ""
	}
	return nil
}

func rawArgs(args []string) []json.RawMessage {
	return lists.Map(args, func(a string) json.RawMessage { return json.RawMessage(a) })
}

// shellLines returns the argument lists that run each line in a shell.
func shellLines(lines []string) [][]string {
	return lists.Map(lines, func(l string) []string { return []string{"sh", "-c", l} })
}

// readSource returns the JavaScript source s, or the content of the file for @FILE.
func readSource(s string) (string, error) {
	path, ok := strings.CutPrefix(s, "@")
	if !ok {
		return s, nil
	}

	b, err := text.ReadFile(path, tasks.MaxSpecBytes)
	if err == nil && strings.TrimSpace(string(b)) == "" {
		err = errors.New("the source is empty")
	}
	return string(b), err
}

// ProgramFile returns the path given to -file or -js @FILE, or "". The file of -py or -node is
// listed by SentFiles instead.
func (o *Program) ProgramFile() string {
	if path, isFile := strings.CutPrefix(o.JS, "@"); isFile {
		return path
	}
	return o.Script
}
