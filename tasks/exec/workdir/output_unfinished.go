package workdir

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/mask"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// runAndFindUnfinished calls run, and sets Cause.UnfinishedFile if a process that the program left
// behind still had a result open for writing. This works only on Linux, which reveals a process's
// open files.
func (d *Dir) runAndFindUnfinished(t *tasks.Task, s *process.Spec, run func() tasks.Outcome) tasks.Outcome {
	if !hasResults(t, tasks.OK) || d.isOfSetup() || t.Callee != nil {
		return run()
	}

	var unfinished []string
	s.BeforeClearing = func(pids []int) {
		search := func() error {
			for _, pid := range pids {
				unfinished = append(unfinished, d.resultsOpenIn("/proc/"+strconv.Itoa(pid), t)...)
			}
			return nil
		}

		search()
		if len(unfinished) == 0 && s.User != nil { // root in a container may not inspect other users
			process.AsUser(s.User, search)
		}
	}

	out := run()
	if out.Code == tasks.OK && len(unfinished) > 0 {
		editCause(&out).UnfinishedFile = mask.Text(slices.Min(unfinished), t.SecretEnv)
	}
	return out
}

// resultsOpenIn returns the results that a process has open for writing. proc is its directory in /proc.
func (d *Dir) resultsOpenIn(proc string, t *tasks.Task) (names []string) {
	tops := append(d.shownPaths(), t.Dir)
	if t.Project != nil {
		tops = append(tops, t.Project.Paths()...)
	}

	descriptors, _ := os.ReadDir(proc + "/fd") // the process may have ended
	for _, descriptor := range descriptors {
		file := writtenFile(proc + "/fd/" + descriptor.Name())

		for _, top := range tops {
			name, isInside := strings.CutPrefix(file, top+"/")
			if isInside && top != "" && isResult(t, name) && !liesInCache(proc+"/root"+top, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// writtenFile takes a link in /proc/PID/fd, and returns the path of the regular file that it has
// open for writing, or "". The link's mode shows how the file was opened.
func writtenFile(descriptor string) string {
	if link, err := os.Lstat(descriptor); err != nil || link.Mode()&0o200 == 0 {
		return ""
	}
	if info, err := os.Stat(descriptor); err != nil || !info.Mode().IsRegular() {
		return ""
	}

	file, _ := os.Readlink(descriptor)
	if strings.HasSuffix(file, " (deleted)") {
		return ""
	}
	return file
}

func isResult(t *tasks.Task, name string) bool {
	if slices.ContainsFunc(strings.Split(name, "/"), isByproduct) {
		return false
	}

	returnsAll := t.Project != nil && len(t.Outputs) == 0
	return returnsAll || slices.ContainsFunc(outputs.Collected(t), func(pattern string) bool { return filetree.Selects(pattern, name) })
}

func liesInCache(top, name string) bool {
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if _, err := os.Lstat(filepath.Join(top, dir, "CACHEDIR.TAG")); err == nil {
			return true
		}
	}
	return false
}
