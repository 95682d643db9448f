package tasks

import (
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// MaxCalleeValueBytes limits the result of a Python or Node task, as JSON.
const MaxCalleeValueBytes = 256 << 20

// Callee says where the function of a Python or Node task is, and what belongs to this call alone. Task.Name is the
// name of the function. A worker makes calls that differ only in their own parts in the same process.
type Callee struct {
	// File defines the function. It is a slash-separated path in the work directory.
	File string `json:"file"`
	// Version is the version that the interpreter must have, such as "3.12". Empty: any.
	Version string `json:"version,omitempty"`

	// OwnInputs names the files and directories of Inputs and Tree that only this call gets.
	OwnInputs []string `json:"own_inputs,omitempty"`
	// OwnEnv names the variables of Env that differ between the calls of a run.
	OwnEnv []string `json:"own_env,omitempty"`
}

var versionNumber = text.MustCompile(`^[0-9]{1,4}(\.[0-9]{1,4}){0,2}$`)

// checkCallee checks the function of a Python or Node task, and the fields that a warm process excludes.
func (t *Task) checkCallee() error {
	switch {
	case t.Callee == nil:
		return bad("a %s task needs task.callee, the file that defines its function", t.Kind)
	case t.Kind == Python && t.Name == "":
		return bad("a python task needs task.name, the name of its function")
	case t.Name != Line(t.Name):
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
	case t.Metadata[taskmeta.Function] != "":
		return Line(t.Metadata[taskmeta.Function])
	case t.Name == "":
		return t.Callee.File
	}
	return t.Callee.File + ":" + t.Name
}
