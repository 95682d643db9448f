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

// Project says that the work directory of a task is a copy of a directory of the submitter. The task returns its changes,
// and runs only on trusted workers. The names of its inputs, outputs and checkpoints begin at the top of the project.
//
// agent.JobSpec.Project fills it, and sends the files. All paths have slashes. Tasks share a Project, so it must not change.
type Project struct {
	// Path is the absolute path of the directory, without symbolic links. Workers with Linux show the copy there.
	Path string `json:"path"`
	// Alias is a further path to it, such as the one in the submitter's shell. It may be empty.
	Alias string `json:"alias,omitempty"`

	// Start is the directory in the project in which the task starts. Empty: the top.
	Start string `json:"start,omitempty"`
	// Programs has directories in the project that precede the PATH of the worker.
	Programs []string `json:"programs,omitempty"`

	// Umask is that of the submitter, in octal. Workers that show the path apply it. It may be empty.
	Umask string `json:"umask,omitempty"`

	// SentAt is the time at which the submitter began to read the files, by the clock of their disk.
	SentAt time.Time `json:"sent_at,omitzero"`

	// Logs has the files in the project that the submitting command writes. No result replaces them.
	Logs []string `json:"logs,omitempty"`
	// Joblog is the absolute path of the job log of scagent map, or empty.
	Joblog string `json:"joblog,omitempty"`

	// OwnRepositories names the .git at the top, that of the checkout, and those of their submodules, even if they do not exist.
	// No task makes, changes or removes them. Empty: that applies to each .git.
	OwnRepositories []string `json:"own_repositories,omitempty"`
	// RebuiltRepositories names each other .git whose copy has other files than the original, as a shallow one has. A task
	// can remove it, but not change it.
	RebuiltRepositories []string `json:"rebuilt_repositories,omitempty"`
}

// projectFields is a Project without its methods.
type projectFields Project

// MarshalJSON escapes the paths that are not UTF-8, as in an Origin.
func (p *Project) MarshalJSON() ([]byte, error) {
	return encodeJSON(projectFields(p.converted(rawtext.Escape)))
}

// UnmarshalJSON is the reverse of MarshalJSON.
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

	for _, list := range []*[]string{&c.Programs, &c.Logs, &c.OwnRepositories, &c.RebuiltRepositories} {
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

// ReturnsFiles reports whether t may give files to its submitter.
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

	if why := t.whyNoProject(); why != "" {
		return bad("-project %s", why)
	}
	return nil
}

// whyNoProject returns the end of a sentence about a part of t that a project excludes, or "".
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

// CheckProject returns an error if the task has a Project, and another part of s excludes that.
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
