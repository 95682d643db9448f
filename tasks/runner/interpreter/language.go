package interpreter

import (
	_ "embed"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/project"
)

var (
	//go:embed loop.py
	pythonLoop string
	//go:embed loop.cjs
	nodeLoop string
)

// pythonStart is the Python code that reads the loop from standard input and runs it. It first
// removes the work directory from sys.path, because a file there such as token.py would shadow a
// module that the loop imports.
const pythonStart = "import sys; sys.path[:] = filter(None, sys.path); exec(compile(sys.stdin.read(), '<scagent>', 'exec'))"

// language describes how to start an interpreter for one kind of task, and the driver script (the
// loop) that it runs.
type language struct {
	name    string
	loop    string
	options []string // make the interpreter run the script on its standard input

	// programs returns the interpreters to try, the best first. It may add variables to the spec of the home.
	programs func(*tasks.Task, *home) []string
}

var languages = map[tasks.Kind]*language{
	tasks.Python: {name: "Python", loop: pythonLoop, options: []string{"-u", "-c", pythonStart}, programs: pythons},
	tasks.Node:   {name: "Node.js", loop: nodeLoop, options: []string{"-"}, programs: nodes},
}

// program returns the children.Program that runs the loop in the given interpreter. command is the
// spec that a command would have in the same directory.
func (l *language) program(interpreter string, command *process.Spec) *children.Program {
	spec := *command
	spec.Argv = append([]string{interpreter}, l.options...)
	spec.Stdin = strings.NewReader(l.loop)

	return &children.Program{
		Name:          l.name,
		Spec:          spec,
		MaxFrameBytes: maxFrameBytes,
		MaxCalls:      maxCalls,
		Check:         checkResults(),
		Crashed:       crashed,
	}
}

func nodes(*tasks.Task, *home) []string { return []string{"node"} }

// venv is the directory in which a setup may create a Python virtual environment.
const venv = ".venv"

func pythons(t *tasks.Task, h *home) []string {
	inVenv := filepath.Join(venv, "bin", "python")
	installed := []string{"python3", "python"}
	if runtime.GOOS == "windows" {
		inVenv = filepath.Join(venv, "Scripts", "python.exe")
		installed = []string{"python", "py"}
	}

	if mine := h.dir.EnvironmentOfCaller(); mine != "" {
		activate(h.spec, filepath.Join(mine, "bin"))
		return []string{filepath.Join(mine, "bin", "python")}
	}

	if found := filepath.Join(project.StartOf(t), inVenv); t.Setup != nil && h.dir.Has(h.spec, found) {
		activate(h.spec, filepath.Join(h.dir.Shown(), filepath.Dir(found)))
		return []string{inVenv}
	}

	if version := t.Callee.Version; version != "" {
		return slices.Insert(installed, 0, "python"+version)
	}
	return installed
}

// activate lets child processes find the programs of a virtual environment, which are in the directory bin.
func activate(s *process.Spec, bin string) {
	s.Env = slices.DeleteFunc(s.Env, func(entry string) bool { return strings.HasPrefix(entry, "VIRTUAL_ENV=") })
	s.Env = append(s.Env, "VIRTUAL_ENV="+filepath.Dir(bin))

	for i, entry := range s.Env {
		if others, ok := strings.CutPrefix(entry, "PATH="); ok {
			s.Env[i] = "PATH=" + bin + string(filepath.ListSeparator) + others
		}
	}
}
