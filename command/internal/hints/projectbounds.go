package hints

import (
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// searchedAbove lists the files and directories that tools look for in parent directories, each
// with the errors that the tools print if it is missing.
var searchedAbove = []struct {
	name      string
	complaint string // a regular expression
}{
	{".git", `(?i)not a git repository|setuptools[-_]scm|\.git can't be found|could not find repository`},
	{"go.work", `no required module provides|missing go\.sum entry`},
	{"go.mod", `go\.mod file not found|cannot find main module|does not contain main module`},
	{"Cargo.toml", "could not find `Cargo\\.toml`|failed to find a workspace root"},
	{"node_modules", `Cannot find (module|package)|ERR_MODULE_NOT_FOUND|Unsupported URL Type "workspace:`},
	{"package.json", `(?i)(could not read|couldn't find a|no) package\.json`},
	{"pyproject.toml", "(?i)(no|not find a) .?pyproject\\.toml|references a workspace"},
	{"pom.xml", `Non-resolvable parent POM`},
}

var unfoundProgram = text.MustCompile(`([\w.+-]+): (?:command )?not found`)

// aboutToolsAbove returns advice if a task failed for lack of something that lies in a parent
// directory of the project, such as go.mod. Otherwise it returns "".
func (h *MissingFiles) aboutToolsAbove(stderr string, words []string, t *api.TaskStatus) string {
	var wanted []string
	for _, s := range searchedAbove {
		if regexp.MustCompile(s.complaint).MatchString(stderr) {
			wanted = append(wanted, s.name)
		}
	}

	var programs []string
	if match := unfoundProgram.FindStringSubmatch(stderr); match != nil {
		programs = append(programs, match[1])
	}
	if t.Reason == tasks.NotFound && len(words) > 0 {
		programs = append(programs, path.Base(words[0]))
	}
	for _, program := range programs {
		wanted = append(wanted, "node_modules/.bin/"+program, ".venv/bin/"+program, "venv/bin/"+program)
	}

	for _, name := range wanted {
		if dir := projectdir.DirAboveWith(h.project.Project.Path, name); dir != "" {
			dir = fromHere(dir)
			return fmt.Sprintf("%s is outside the project, so it wasn't uploaded; hint: include it with: %s",
				printable.Text(filepath.Join(dir, name)), h.env.LineWith("-project-root", dir))
		}
	}
	return ""
}

// aboutWorkTree returns advice if a task failed to write to the git work tree around the project, or
// to reach it through a link or an absolute path. Otherwise it returns "".
func (h *MissingFiles) aboutWorkTree(stderr string) string {
	if h.project == nil || h.o.Flags.IsSet("dir") {
		return ""
	}
	workTree := projectdir.RepositoryAbove(h.project.Project.Path)
	if workTree == "" {
		return ""
	}

	for line := range strings.Lines(stderr) {
		if strings.Contains(strings.ToLower(line), "read-only file system") && (strings.Contains(line, "../") || strings.Contains(line, workTree)) {
			return "the task can write only inside the project; hint: upload the whole repository with: " + h.env.LineWith("-project-root", fromHere(workTree))
		}
	}

	for _, file := range namedPaths(stderr) {
		resolved, err := filetree.RealPath(file)
		isInProject := filename.WithinOnHost(resolved, h.project.Project.Path)
		if err == nil && !isInProject && filename.WithinOnHost(resolved, workTree) && !strings.HasPrefix(path.Clean(file), "../") {
			return h.outsideText(file, fromHere(workTree))
		}
	}
	return ""
}

func fromHere(dir string) string {
	here, _ := filetree.RealPath(".") // on error, Rel fails too
	if relative, err := filepath.Rel(here, dir); err == nil {
		return relative
	}
	return dir
}

// aboutEmptiedDir returns advice if a task failed to run a program in a directory that was excluded
// from the project. Otherwise it returns "".
func (h *MissingFiles) aboutEmptiedDir(stderr string, words []string) string {
	if h.project == nil {
		return ""
	}

	emptied := h.project.Emptied()
	for _, file := range append(namedPaths(stderr), words[:min(len(words), 1)]...) {
		name, _ := projectdir.NameOf(h.project.Project, file)
		i := slices.IndexFunc(emptied, func(dir string) bool { return strings.HasPrefix(name, dir+"/") })

		if isTool := strings.HasSuffix(path.Dir(name), "bin"); i >= 0 && isTool && jobflags.Exists(file) {
			return printable.Text(fmt.Sprintf("%s was excluded, so it's an empty directory on the worker, which make treats as already built; "+
				"hint: upload it, or create it on the worker with -setup", phrase.Shorten(emptied[i], 200)))
		}
	}
	return ""
}
