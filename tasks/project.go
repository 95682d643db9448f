package tasks

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// Project is filled in by scagent; programs set agent.JobSpec.Project, which also uploads the
// files. It says that a task's work directory is a copy of a directory on the submitter's host. The
// task returns its changes, and runs only on trusted workers (see Target.Trusted).
//
// The paths of the task's inputs, outputs and checkpoint are relative to the top of the project.
// All paths use slashes. Tasks share one Project, so it must not be modified.
type Project struct {
	// Path is the directory's absolute path, with symbolic links resolved. Linux workers mount the
	// copy at this path.
	Path string `json:"path"`
	// Alias is a second path to the directory, such as the one in the submitter's shell. It may be
	// empty.
	Alias string `json:"alias,omitempty"`

	// Start is the subdirectory in which the task starts. Default: the top of the project.
	Start string `json:"start,omitempty"`
	// Programs lists directories in the project that are put at the front of the task's PATH.
	Programs []string `json:"programs,omitempty"`

	// CacheDirs lists the directories that stay on the worker for the project's next task. They are
	// neither uploaded nor returned, except for files that match an output pattern.
	CacheDirs []string `json:"cache_dirs,omitempty" codec:",omitempty"`

	// Umask is the submitter's umask, in octal, and may be empty. Workers apply it if they mount
	// the copy at Path.
	Umask string `json:"umask,omitempty"`

	// SentAt is when the submitter began to read the files, by the clock of their file system.
	SentAt time.Time `json:"sent_at,omitzero"`

	// Logs lists the files in the project that the submitting command itself writes. Results never
	// overwrite them.
	Logs []string `json:"logs,omitempty"`
	// Joblog is the absolute path of the job log that `scagent map` writes, or empty.
	Joblog string `json:"joblog,omitempty"`

	// OwnRepositories lists the .git paths that tasks can't create, change or remove, whether or
	// not they exist. They belong to the project's top directory, to the git checkout that the job
	// was submitted from, and to their submodules. If the list is empty, every .git is protected.
	OwnRepositories []string `json:"own_repositories,omitempty"`
	// RebuiltRepositories lists the other .git directories whose copy doesn't have the same files
	// as the original, such as a shallow copy. A task can remove one, but can't change it.
	RebuiltRepositories []string `json:"rebuilt_repositories,omitempty"`
}

// projectFields is a Project without its methods.
type projectFields Project

// MarshalJSON encodes p, escaping the paths that aren't valid UTF-8 in the same way as Origin.
func (p *Project) MarshalJSON() ([]byte, error) {
	return encodeJSON(projectFields(p.converted(rawtext.Escape)))
}

// UnmarshalJSON decodes p, and restores the paths that MarshalJSON has escaped.
func (p *Project) UnmarshalJSON(b []byte) error {
	if err := json.Unmarshal(b, (*projectFields)(p)); err != nil {
		return err
	}

	*p = p.converted(rawtext.Unescape)
	return nil
}

func (p *Project) converted(convert func(string) string) Project {
	c := *p
	for _, text := range []*string{&c.Path, &c.Alias, &c.Start, &c.Joblog} {
		*text = convert(*text)
	}

	for _, list := range []*[]string{&c.Programs, &c.CacheDirs, &c.Logs, &c.OwnRepositories, &c.RebuiltRepositories} {
		*list = slices.Clone(*list)
		for i, text := range *list {
			(*list)[i] = convert(text)
		}
	}
	return c
}

// Paths returns Path, and Alias if there is one.
func (p *Project) Paths() []string {
	if p.Alias == "" {
		return []string{p.Path}
	}
	return []string{p.Path, p.Alias}
}

// ReturnsFiles reports whether t can return files to its submitter, because it has output patterns
// or a Project.
func (t *Task) ReturnsFiles() bool {
	return len(t.Outputs)+len(t.OutputsAlways) > 0 || t.Project != nil
}

func (t *Task) checkProject() error {
	p := t.Project
	if p == nil && t.Always {
		return bad("-always needs -project; hint: without a project, use -out-always")
	}
	if p == nil && len(t.Discard) > 0 {
		return bad("-discard needs -project; note: without a project, only -out files are downloaded")
	}
	if p == nil {
		return nil
	}

	for _, pattern := range t.Discard {
		if _, err := path.Match(pattern, ""); err != nil || strings.Trim(pattern, "/") == "" {
			return bad("-discard is %.80q, expected a pattern such as .cache or *.log", pattern)
		}
	}

	for _, at := range p.Paths() {
		if !filename.IsAbsSomewhere(at) || len(at) > MaxNameBytes || strings.ContainsRune(at, 0) {
			return bad("the project has the path %.200q, expected an absolute path", at)
		}
	}
	for _, dir := range append([]string{p.Start}, p.Programs...) {
		if err := CheckRemotePath(dir); err != nil && path.Clean(dir) != "." {
			return bad("project: %v", err)
		}
	}

	if err := t.checkCacheDirs(); err != nil {
		return err
	}
	if why := t.whyNoProject(); why != "" {
		return bad("-project %s", why)
	}
	return nil
}

func (t *Task) checkCacheDirs() error {
	dirs := t.Project.CacheDirs
	if len(dirs) > 0 && t.Callee != nil {
		return bad("-cache-dir works only with commands, not with calls of functions")
	}

	for i, dir := range dirs {
		if err := t.Project.CheckCacheDir(dir); err != nil {
			return bad("-cache-dir: %v", err)
		}
		for _, other := range dirs[:i] {
			if isAtOrBelow(dir, other) || isAtOrBelow(other, dir) {
				return bad("-cache-dir: %.80q and %.80q overlap; hint: name only the outer directory", other, dir)
			}
		}
	}
	return nil
}

// CheckCacheDir is for scagent's own use. It returns an error if dir can't be one of p.CacheDirs.
func (p *Project) CheckCacheDir(dir string) error {
	switch {
	case dir == "." || isAtOrBelow(p.Start, dir):
		return fmt.Errorf("%.80q contains the directory in which the task starts; hint: name a directory below it", dir)
	case slices.Contains(strings.Split(dir, "/"), ".git"):
		return fmt.Errorf("%.80q belongs to a git repository", dir)
	}
	return CheckPath(dir)
}

func isAtOrBelow(name, dir string) bool { return strings.HasPrefix(name+"/", dir+"/") }

// whyNoProject says which part of t can't be combined with a project, in words that follow
// "-project". It returns "" if there is no conflict.
func (t *Task) whyNoProject() string {
	switch {
	case t.Dir != "":
		return "can't be used with -dir, because the task runs in its copy of the project; hint: remove -dir"
	case t.URL != "":
		return "can't be used with -git; hint: clone the repository and use -project in the clone"
	case !t.Kind.RunsPrograms():
		return "can't be used with -js or -func, which have no work directory; hint: run a command instead"
	case t.Checkpoint != nil && len(t.Outputs) == 0:
		return "with -checkpoint needs -out, because other changes are lost when a task resumes; hint: list the result files with -out"
	}
	return ""
}

// CheckProject is part of Validate. It returns an error that wraps ErrBadOptions if the task has a
// Project, and s also has a setting that can't be combined with one, such as Options.Reuse.
func (s *Submission) CheckProject() error {
	if s.Task.Project == nil {
		return nil
	}

	why := s.Task.whyNoProject()
	switch o := &s.Options; {
	case why != "":
	case o.Reuse:
		why = "can't be used with -reuse, because each result changes the project; hint: list the files with -in and -out"
	case o.Start != nil && o.Start.Every != "":
		why = "can't be used with -every, because later runs would get outdated files; hint: use -git, or -in and -out"
	case s.Target.N != 1 && s.Target.Several():
		why = "works on only one worker, because several would change the same files; hint: add -one, or use -in . and -out"
	default:
		return nil
	}
	return fmt.Errorf("%w: -project %s", ErrBadOptions, why)
}
