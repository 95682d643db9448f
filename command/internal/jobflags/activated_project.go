package jobflags

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outside"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/shebang"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

var (
	shells = []string{"sh", "bash", "dash", "zsh", "ksh", "fish"}
	makes  = []string{"make", "gmake"}

	// wrappers run the program that follows their own options.
	wrappers = []string{"env", "timeout", "nice", "nohup", "time", "exec", "stdbuf", "xargs"}

	// pythonManifests are the files that mark a Python project.
	pythonManifests = []string{"pyproject.toml", "setup.py", "requirements.txt"}
)

// requireEnvironments records in t, a task with a project, the environments that workers should use.
func (o *Job) requireEnvironments(t *tasks.Task, sent *projectdir.Listing, line string, activated []activatedEnvironment) {
	var list []outside.Environment
	for _, env := range activated {
		env.InProject = skippedName(sent, env.Dir)
		isOutside := env.InProject != "" || !isInProject(t.Project, env.Dir)
		if env.goesWithProject && isOutside && env.Describe(t.Project) == nil {
			list = append(list, env.Environment)
		}
	}
	if len(list) == 0 {
		return
	}

	u := &environmentUse{project: t.Project, list: list}
	for _, words := range append(shell.Commands(line), t.Argv, o.interpreterWords(t)) {
		u.addCommand(words)
	}

	// make and scripts call the first Python in PATH.
	isPython := slices.ContainsFunc(pythonManifests, func(name string) bool { return Exists(filepath.Join(t.Project.Path, name)) })
	if u.hidesPrograms && isPython && list[0].Dir == activated[0].Dir {
		list[0].IsRequired = true
	}
	outside.SetEnvironments(t, list)
}

// skippedName returns the name of a directory in the project that isn't uploaded, and otherwise "".
func skippedName(sent *projectdir.Listing, dir string) string {
	if sent == nil {
		return ""
	}

	name, isInside := projectdir.NameOf(sent.Project, dir)
	info, err := os.Lstat(dir)
	if !isInside || name == "." || err != nil || !info.IsDir() || sent.Sends(name) || project.IsInCacheDir(sent.Project, name) {
		return ""
	}
	return name
}

// interpreterWords returns the command that runs the script or the function of t, if it has one.
func (o *Job) interpreterWords(t *tasks.Task) []string {
	if t.Kind == tasks.Command {
		return nil
	}
	if t.Kind == tasks.File && t.Interpreter == "" {
		return []string{cmp.Or(interpreterOfScript(o.Script), "sh")}
	}
	return o.programsFromPath(t, "")
}

// environmentUse finds out which of the environments in list a command needs.
type environmentUse struct {
	project *tasks.Project
	list    []outside.Environment

	hidesPrograms bool // the command runs make, a shell or a shell script
}

// addCommand examines the program of a simple command.
func (u *environmentUse) addCommand(words []string) {
	isWrapped := false
	for i, word := range words {
		word = strings.Trim(word, `'"`)

		switch name := filepath.Base(word); {
		case strings.Contains(word, "="): // a variable
		case strings.ContainsAny(word, "{$") || strings.Contains(word, shell.Placeholder): // any program
			u.hidesPrograms = true
			return
		case slices.Contains(wrappers, name):
			isWrapped = true
		case slices.Contains(shells, name) && len(words) > i+2 && words[i+1] == "-c":
			for _, inner := range shell.Commands(strings.Trim(words[i+2], `'"`)) {
				u.addCommand(inner)
			}
			return
		case u.addProgram(word) || !isWrapped:
			return
		}
	}
}

// addProgram marks the environment that provides a program as required. It reports whether word is
// a program at all.
func (u *environmentUse) addProgram(word string) bool {
	if word == "" {
		return false
	}

	file, err := exec.LookPath(word)
	absolute, _ := filepath.Abs(file)
	if i := slices.IndexFunc(u.list, func(env outside.Environment) bool { return filename.WithinOnHost(absolute, env.Dir) }); i >= 0 && err == nil {
		u.list[i].IsRequired = true
		return true
	}
	if err == nil && isInProject(u.project, file) || strings.Contains(word, "/") && !filepath.IsAbs(word) {
		u.addScript(cmp.Or(file, word))
		return err == nil
	}

	// Look into the environment rather than PATH, because pyenv leaves only its shims there.
	for i, env := range u.list {
		own := word
		if !filepath.IsAbs(word) {
			own = filepath.Join(env.Programs(), word)
		}
		if _, err := os.Stat(own); err == nil && filename.WithinOnHost(own, env.Dir) {
			u.list[i].IsRequired = true
			return true
		}
	}

	isLauncher := slices.Contains(shells, filepath.Base(word)) || slices.Contains(makes, filepath.Base(word))
	u.hidesPrograms = u.hidesPrograms || isLauncher
	return err == nil || isLauncher
}

func isSkipped(env outside.Environment) bool { return env.InProject != "" }

// addScript examines the interpreter of a file, if it is a script.
func (u *environmentUse) addScript(file string) {
	interpreter, _ := shebang.Read(file).Program()
	if found, err := exec.LookPath(interpreter); err != nil || !isInProject(u.project, found) || slices.ContainsFunc(u.list, isSkipped) {
		if !strings.Contains(interpreter, "/") || filepath.IsAbs(interpreter) {
			u.addProgram(interpreter)
		}
	}
}
