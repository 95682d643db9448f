package cmdrun

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// builtinsOfCmd are commands that are separate programs on Unix, but are built into cmd on Windows.
var builtinsOfCmd = []string{"date", "dir", "mkdir", "rename", "rmdir"}

// search finds programs as a task would.
type search struct {
	task *tasks.Task
	dir  *workdir.Dir
	spec *process.Spec
}

// seesHost reports whether a task uses the programs installed on this host. An image or a setup may
// provide others.
func seesHost(t *tasks.Task) bool { return t.Image == nil && t.Setup == nil }

// firstMissing returns an expected program that the task would not find, or "".
func (s search) firstMissing() string {
	for _, name := range programs.Expected(s.task, s.locateScript) {
		if _, found := s.find(name); !found {
			return name
		}
	}
	return ""
}

// locateScript turns a path relative to the task's directory into one that the agent can open. It
// returns "" if the path leads outside the work directory.
func (s search) locateScript(name string) string {
	own, _ := s.inWorkDir(filepath.Join(s.spec.Dir, name))
	return own
}

// hostFiles returns the programs installed on this host whose builds the submitter has asked for.
func (s search) hostFiles() (files []programFile) {
	for _, name := range programs.ToIdentify(s.task) {
		if path, _ := s.find(name); path != "" {
			files = append(files, programFile{name: name, path: path})
		}
	}
	return files
}

// find looks for a program. hostPath is empty if the program came with the task, or belongs to the shell.
func (s search) find(name string) (hostPath string, found bool) {
	if runtime.GOOS == "windows" && slices.Contains(builtinsOfCmd, name) {
		return "", true
	}

	for _, path := range s.candidates(name) {
		if own, isOwn := s.inWorkDir(path); isOwn {
			if mayBeProgram(own) {
				return "", true
			}
			continue
		}

		if file, err := exec.LookPath(path); err == nil {
			return file, true
		}
	}
	return "", false
}

// mayBeProgram reports whether path is an executable file or a symlink. Any symlink is accepted,
// because its target may exist only in the task's mounts.
func mayBeProgram(path string) bool {
	if _, err := os.Readlink(path); err == nil {
		return true
	}

	_, err := exec.LookPath(path)
	return err == nil
}

// candidates returns the absolute paths at which the task looks for a program.
func (s search) candidates(name string) (paths []string) {
	if filepath.IsAbs(name) {
		return []string{name}
	}

	dirs := filepath.SplitList(s.pathVariable())
	if runtime.GOOS == "windows" {
		dirs = slices.Insert(dirs, 0, ".")
	}

	for _, dir := range dirs {
		if !filepath.IsAbs(dir) {
			dir = filepath.Join(s.spec.Dir, dir)
		}
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}

func (s search) pathVariable() string {
	for _, entry := range slices.Backward(s.spec.Env) {
		name, value, _ := strings.Cut(entry, "=")
		if name == "PATH" || runtime.GOOS == "windows" && strings.EqualFold(name, "PATH") {
			return value
		}
	}
	return ""
}

// inWorkDir translates a path as the task sees it into one that the agent can open. isOwn is false
// if the path is outside the task's work directory and project.
func (s search) inWorkDir(path string) (own string, isOwn bool) {
	tops := []string{s.dir.Shown()}
	if p := s.task.Project; p != nil {
		tops = append(tops, p.Paths()...)
	}

	for _, top := range tops {
		if below, err := filepath.Rel(top, path); err == nil && filepath.IsLocal(below) {
			return filepath.Join(s.dir.Path(), below), true
		}
	}
	return "", false
}

// declined returns the outcome for a command that this worker doesn't start because it lacks
// program, so that the master can try another worker.
func declined(program string) tasks.Outcome {
	return tasks.Outcome{
		Code:  tasks.NotFound,
		Exit:  127,
		Fault: tasks.FaultStart,
		Text:  program + ": no such program in the PATH of the task",
		Cause: &tasks.Cause{Code: tasks.CauseNoProgram, Program: program, MissingProgram: program},
	}
}
