package tasks

import (
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// MaxCalleeValueBytes is the maximum size of the value that a Python or Node task returns, as JSON.
const MaxCalleeValueBytes = 256 << 20

// Callee locates the function that a Python or Node task calls. Task.Name is the function's name. A
// worker keeps the interpreter running, and reuses it for calls that differ only in their
// arguments, OwnInputs and OwnEnv.
type Callee struct {
	// File is the source file that defines the function, as a slash-separated path in the work
	// directory.
	File string `json:"file"`
	// Version is the version that the interpreter must have, such as "3.12". Default: any version.
	Version string `json:"version,omitempty"`

	// OwnInputs lists the files and directories in Task.Inputs and Task.Tree that belong only to
	// this call.
	OwnInputs []string `json:"own_inputs,omitempty"`
	// OwnEnv lists the variables in Task.Env that differ between the calls of a job.
	OwnEnv []string `json:"own_env,omitempty"`
}

var versionNumber = text.MustCompile(`^[0-9]{1,4}(\.[0-9]{1,4}){0,2}$`)

// checkCallee validates the function of a Python or Node task, and rejects fields that can't work
// in a process that serves many calls.
func (t *Task) checkCallee() error {
	switch {
	case t.Callee == nil:
		return bad("a %s task needs task.callee, the file that defines its function", t.Kind)
	case t.Kind == Python && t.Name == "":
		return bad("a python task needs task.name, the name of its function")
	case t.Name != phrase.Line(t.Name):
		return bad("task.name is %.80q, expected the name of a function", t.Name)
	case t.Dir != "":
		return bad("a %s task can't have dir, because it runs in the work directory of its process", t.Kind)
	case t.Stdin != nil || t.StdinStream != "":
		return bad("a %s task has no standard input, because its process serves many calls; hint: send an argument or a file", t.Kind)
	case t.URL == "" && (t.Ref != "" || t.NoSubmodules):
		return bad("ref and no_submodules need a repository; hint: add url")
	}

	if err := checkText(t.Interpreter); err != nil {
		return bad("interpreter %v", err)
	}
	return t.Callee.validate()
}

func (c *Callee) validate() error {
	if err := CheckRemoteName(c.File); err != nil {
		return bad("callee.file: %v", err)
	}
	if c.Version != "" && !versionNumber.MatchString(c.Version) {
		return bad("callee.version is %.40q, expected a version such as 3.12", c.Version)
	}

	for i, name := range c.OwnInputs {
		if err := CheckRemotePath(name); err != nil {
			return bad("callee.own_inputs[%d]: %v", i, err)
		}
	}
	for i, name := range c.OwnEnv {
		if !envName.MatchString(name) {
			return bad("callee.own_env[%d] is %.80q, expected the name of a variable", i, name)
		}
	}
	return nil
}

// calleeName returns the function of a Python or Node task as FILE:FUNCTION.
func (t *Task) calleeName() string {
	switch {
	case t.Callee == nil:
		return t.Name
	case t.Notes[taskmeta.Function] != "":
		return phrase.Line(t.Notes[taskmeta.Function])
	case t.Name == "":
		return t.Callee.File
	}
	return t.Callee.File + ":" + t.Name
}
