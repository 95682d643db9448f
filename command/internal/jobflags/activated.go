package jobflags

import (
	"cmp"
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outside"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/shebang"
)

// activatedEnvironment is a set of programs that the user has put first in the shell's PATH.
type activatedEnvironment struct {
	outside.Environment
	title string // for messages, such as: conda environment "ml"

	goesWithProject bool // with -project, it is part of the command

	// onlyPython limits the environment to Python and its scripts. conda activates "base" in every
	// shell, where it also hides common tools such as curl and xz that the user never chose.
	onlyPython bool
}

// UseActivatedEnvironment makes a virtualenv or conda environment that is active in the user's shell
// part of t, if t has a project. For other tasks and environments, it warns if the shell would take a
// program of t from there, while the task looks for it in the worker's PATH. line is t.Shell without
// its inputs, and sent lists the project.
func (o *Job) UseActivatedEnvironment(e *cmdutil.Env, t *tasks.Task, sent *projectdir.Listing, line string) {
	environments := activatedEnvironments(e.Getenv)
	if len(environments) == 0 || o.choosesPrograms(t) {
		return
	}

	if t.Project != nil && runtime.GOOS != "windows" { // environments have another layout there
		o.requireEnvironments(t, sent, line, environments)
		environments = slices.DeleteFunc(environments, func(env activatedEnvironment) bool { return env.goesWithProject })
	}

	inheritsPath := o.Local.Private
	inspectsHosts := !o.IsList && o.Target.Several() // as in: submit -all python3 --version
	if inheritsPath || inspectsHosts {
		return
	}

	for _, name := range o.programsFromPath(t, line) {
		file, err := exec.LookPath(name)
		if err != nil || isInProject(t.Project, file) { // a task's PATH includes the project's directories
			continue
		}

		i := slices.IndexFunc(environments, func(env activatedEnvironment) bool { return env.provides(file) })
		if i >= 0 {
			text := fmt.Sprintf("the task won't use %s from your %s", name, environments[i].title)
			o.warnOf(e, text+notice.AdviceOnPath+notice.AdviceFor(o.NeedsGPU()))
			return
		}
	}
}

// choosesPrograms reports whether the flags already say where the programs of t come from.
func (o *Job) choosesPrograms(t *tasks.Task) bool {
	_, hasPath := t.Env["PATH"] // it may come from the file of -task
	return hasPath || o.SetsVariable("PATH") || t.Image != nil || t.Setup != nil
}

// activatedEnvironments returns the virtualenv, conda and nvm environments that are active in the
// user's shell, according to its variables.
func activatedEnvironments(getenv func(string) string) (list []activatedEnvironment) {
	if dir := getenv("VIRTUAL_ENV"); dir != "" {
		env := outside.Environment{Dir: dir}
		list = append(list, activatedEnvironment{Environment: env, title: env.Title(), goesWithProject: true})
	}

	if dir := getenv("CONDA_PREFIX"); dir != "" {
		env := outside.Environment{Dir: dir, CondaName: cmp.Or(getenv("CONDA_DEFAULT_ENV"), dir)}
		isBase := filepath.Base(env.CondaName) == "base"
		list = append(list, activatedEnvironment{Environment: env, title: env.Title(), goesWithProject: !isBase, onlyPython: isBase})
	}

	if dir := getenv("NVM_BIN"); dir != "" { // such as ~/.nvm/versions/node/v22.1.0/bin
		list = append(list, activatedEnvironment{Environment: outside.Environment{Dir: dir}, title: "nvm installation " + filepath.Base(filepath.Dir(dir))})
	}
	return list
}

// provides reports whether a program belongs to the environment. It doesn't follow links, because a
// virtualenv's python is a link to the system's.
func (env activatedEnvironment) provides(file string) bool {
	if !filename.WithinOnHost(file, env.Dir) {
		return false
	}
	if !env.onlyPython {
		return true
	}

	interpreter, _ := shebang.Read(file).Program()
	return strings.HasPrefix(filepath.Base(cmp.Or(interpreter, file)), "python")
}

func isInProject(p *tasks.Project, file string) bool {
	if p == nil {
		return false
	}

	_, isInside := projectdir.NameOf(p, file)
	return isInside
}

// programsFromPath returns the programs that the worker will look up in its PATH, as far as that
// can be told from the command. It can't see the programs that these start in turn.
func (o *Job) programsFromPath(t *tasks.Task, line string) []string {
	var names []string
	switch interpreter := strings.Fields(t.Interpreter); {
	case line != "" || len(t.Argv) > 0:
		names = slices.Concat(t.Argv[:min(1, len(t.Argv))], programs.NeededBy(t, line, filepath.FromSlash))
	case len(interpreter) > 0:
		names = interpreter[:1]
	case t.Kind == tasks.Python:
		names = []string{"python3"}
	case t.Kind == tasks.Node:
		names = []string{"node"}
	case t.Kind == tasks.File:
		names = []string{interpreterOfScript(o.Script)}
	}

	return slices.DeleteFunc(names, func(name string) bool { return filepath.Base(name) != name })
}

// interpreterOfScript returns the program that runs the -file script, or "". If the script has no
// #! line, it recognizes only Python and JavaScript, by the file extension.
func interpreterOfScript(file string) string {
	if name, _ := shebang.Read(file).Program(); name != "" {
		return name
	}

	switch strings.ToLower(filepath.Ext(file)) {
	case ".py":
		return "python3"
	case ".js", ".mjs", ".cjs":
		return "node"
	}
	return ""
}
