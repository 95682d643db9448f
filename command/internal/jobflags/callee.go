package jobflags

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// CalleeFlags defines -py, -node and -interpreter.
func (o *Program) CalleeFlags(f *cmdflag.Set) {
	f.Text(&o.python, "py", "`FILE:FUNCTION`: upload FILE and call this Python function, in a process that is reused between calls. Arguments and results are JSON, as with -js")
	f.Text(&o.node, "node", "`FILE[:EXPORT]`: like -py, but call a function in a Node.js module; without EXPORT, call the default export")
	f.Text(&o.interpreter, "interpreter", "run the file with `PROGRAM`; with -shell, use PROGRAM as the shell, such as bash")
}

// HasCallee reports whether -py or -node was given.
func (o *Program) HasCallee() bool { return o.python != "" || o.node != "" }

// CallsFunction reports whether the operands are the arguments of a function.
func (o *Program) CallsFunction() bool { return o.JS != "" || o.Function != "" || o.HasCallee() }

// CalleeFlag returns "-py" or "-node", whichever was given.
func (o *Program) CalleeFlag() string {
	if o.python != "" {
		return "-py"
	}
	return "-node"
}

// splitCallee splits the FILE[:FUNCTION] value of -py or -node. A colon that is followed by a path,
// as in C:\fit.py, is part of FILE.
func (o *Program) splitCallee() (file, function string) {
	value := cmp.Or(o.python, o.node)
	i := strings.LastIndexByte(value, ':')
	if i < 0 || strings.ContainsAny(value[i:], `/\`) {
		return value, ""
	}
	return value[:i], value[i+1:]
}

// notWithCallee lists the flags that can't be used with -py or -node, whose process is reused
// between calls, and the reason for each.
var notWithCallee = []struct{ flag, why string }{
	{"dir", "the function's process has its own work directory; hint: upload files with -in"},
	{"stdin", "one process handles many calls; hint: pass the data as an argument, or upload it with -in"},
	{"checkpoint", "one process handles many calls; hint: run a command instead"},
	{"pre", "one process handles many calls; hint: use -setup instead"},
	{"post", "one process handles many calls; hint: run a command instead"},
}

// CheckCallee validates -py, -node and -interpreter, and rejects flags that conflict with them.
func (o *Job) CheckCallee() error {
	if !o.HasCallee() {
		if o.interpreter != "" && o.Script == "" && o.Shell == "" {
			return errors.New("-interpreter needs -shell, -file, -py or -node")
		}
		return nil
	}

	switch file, function := o.splitCallee(); {
	case o.python != "" && (file == "" || function == ""):
		return fmt.Errorf("invalid -py %q: expected FILE:FUNCTION, such as fit.py:score", phrase.Shorten(o.python, 80))
	case file == "":
		return fmt.Errorf("invalid -node %q: expected FILE or FILE:EXPORT, such as render.js:page", phrase.Shorten(o.node, 80))
	}

	for _, other := range notWithCallee {
		if o.Flags.IsSet(other.flag) {
			return fmt.Errorf("-%s can't be used with %s, because %s", other.flag, o.CalleeFlag(), other.why)
		}
	}
	return nil
}

// setCallee makes t call the function given by -py or -node. The task builder decides later where
// the function's file goes.
func (o *Program) setCallee(t *tasks.Task, note func(string)) error {
	if o.Git != "" {
		if err := o.setRepository(t, note); err != nil {
			return err
		}
	}

	t.Kind = tasks.Node
	if o.python != "" {
		t.Kind = tasks.Python
	}

	file, function := o.splitCallee()
	t.Name = function
	t.Args = rawArgs(o.Operands)
	t.Interpreter = o.interpreter
	t.Callee = &tasks.Callee{File: filepath.Base(file)}
	if o.Git != "" && filepath.IsLocal(file) { // the files next to it come from the repository
		t.Callee.File = filepath.ToSlash(filepath.Clean(file))
	}
	return nil
}
