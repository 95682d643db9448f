package workdir

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/account"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

// ProjectName is the name of the work directory below HOME, for a task with a home of its own.
const ProjectName = "project"

// RunsInProject reports whether a task's work directory is the subdirectory ProjectName of its
// HOME. That is so with a project, and with Task.OwnHome unless the task has a git clone, which is
// below HOME anyway, or an image, which has its own home.
func RunsInProject(t *tasks.Task) bool {
	return t.Project != nil || t.OwnHome && t.URL == "" && t.Image == nil
}

// homeOf returns the value of HOME for a task.
func (d *Dir) homeOf(t *tasks.Task) (string, error) {
	if !t.HostHome || d.isOfSetup() {
		return d.Home(), nil
	}

	home := d.cfg.hostHome()
	if home == "" {
		return "", process.BadInput("tasks on this worker run as %s, who has no home directory; hint: create one, or drop -host-home", d.account())
	}
	return home, nil
}

// hostHome returns the real home of the user who runs tasks, or "" if there is none.
// For the agent's own user, $HOME takes precedence over the user database, as it does in a shell.
func (c *Config) hostHome() string {
	uid := os.Getuid()
	if c.User != nil {
		uid = int(c.User.UID)
	}

	var home string
	if uid == os.Getuid() {
		home, _ = os.UserHomeDir() // empty after an error
	}
	if home == "" {
		if u, err := account.User(strconv.Itoa(uid)); err == nil {
			home = u.HomeDir
		}
	}

	info, err := os.Stat(home)
	isRoot := filepath.Dir(home) == home // what containers and system accounts use for "no home"
	if err != nil || !info.IsDir() || !filepath.IsAbs(home) || isRoot {
		return ""
	}
	return filepath.Clean(home)
}

// isInHostHome reports whether a path, as a task with a project would write it, is inside the real home.
func (d *Dir) isInHostHome(t *tasks.Task, path string) bool {
	if strings.HasPrefix(path, "../") {
		path = filepath.Join(t.Project.Path, t.Project.Start, path)
	}
	return filename.WithinOnHost(path, d.cfg.hostHome())
}

// noteProgramInHome records that a failed task used a program from the real home, because such a program
// often needs the files next to it.
func (d *Dir) noteProgramInHome(out *tasks.Outcome, t *tasks.Task, s *process.Spec) {
	choseHome := t.HostHome || t.HasOwnHome() || HasVariable(t.Env, "HOME")
	choseHome = choseHome || HasVariable(t.Env, "PATH") // such a PATH normally leads into the home
	if out.Code != tasks.Exit || choseHome || t.Image != nil || t.Kind.ReturnsValue() || d.isOfSetup() {
		return
	}

	names := shell.Programs(t.Shell)
	if t.Shell == "" && len(s.Argv) > 0 {
		names = s.Argv[:1]
	}

	home := d.cfg.hostHome()
	for _, name := range names {
		path := findProgram(name, s.Env)
		if home != "" && filename.WithinOnHost(path, home) && !d.contains(t, path) {
			editCause(out).ProgramInHome = filepath.Base(name)
			return
		}
	}
}

// contains reports whether a path belongs to the task. Work directories and projects are often inside the home too.
func (d *Dir) contains(t *tasks.Task, path string) bool {
	dirs := []string{d.cfg.Root, d.Home()}
	if t.Project != nil {
		dirs = append(dirs, t.Project.Paths()...)
	}
	return slices.ContainsFunc(dirs, func(dir string) bool { return filename.WithinOnHost(path, dir) })
}

// findProgram looks up name in the PATH of env, and returns the first match. It returns name itself
// if there is none.
func findProgram(name string, env []string) string {
	i := slices.IndexFunc(env, isEntryOf("PATH"))
	if i < 0 || filepath.Base(name) != name {
		return name
	}

	for _, dir := range filepath.SplitList(strings.TrimPrefix(env[i], "PATH=")) {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil && !info.IsDir() {
			return filepath.Join(dir, name)
		}
	}
	return name
}
