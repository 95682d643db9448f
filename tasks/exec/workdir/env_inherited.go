package workdir

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/inherited"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/syntax/shell"
)

// inheritVariables adds the submitter's variables to s, which must already have all others. It fails if the
// task's shell command needs one that the task doesn't get.
func (d *Dir) inheritVariables(t *tasks.Task, s *process.Spec) error {
	variables := inherited.Of(t)
	entries, missing := variables.Apply(&heir{dir: d, task: t, env: s.Env})

	if name := shell.FirstNeeded(t.Shell, missing); name != "" {
		return errMissing(name, variables)
	}

	// Only the agent's time zone ranks below the submitter's.
	if slices.ContainsFunc(entries, isEntryOf("TZ")) {
		s.Env = slices.DeleteFunc(s.Env, isEntryOf("TZ"))
	}
	s.Env = append(s.Env, entries...)
	d.missingVariables = strings.Join(missing, " ")
	return nil
}

func errMissing(name string, v inherited.Variables) error {
	if _, wasSent := v.Values[name]; wasSent {
		return process.BadInput("the command uses $%s, but your value doesn't apply on this worker; "+
			"hint: set one with -env %[1]s=VALUE, or send yours anyway with -env %[1]s", name)
	}
	return process.BadInput("the command uses $%s, which tasks don't inherit; hint: send it with -secret-env %[1]s, or with -env %[1]s", name)
}

// NoteMissingVariables records in out which of the submitter's variables the task didn't get.
func (d *Dir) NoteMissingVariables(out *tasks.Outcome) {
	if d.missingVariables != "" {
		editCause(out).MissingVariables = d.missingVariables
	}
}

// heir is the inherited.Worker for a task in a directory.
type heir struct {
	dir  *Dir
	task *tasks.Task
	env  []string
}

func (h *heir) Sets(name string) bool {
	cfg := h.dir.cfg
	if name == "TZ" {
		return HasVariable(h.task.Env, name) || HasVariable(cfg.Env, name)
	}
	return slices.ContainsFunc(h.env, isEntryOf(name)) || cfg.Image != nil && cfg.Image.Sets(name)
}

func (h *heir) Allows(name string) bool {
	allows := h.dir.cfg.AllowsVariable
	return allows == nil || allows(name)
}

func (h *heir) HasPath(path string) bool {
	if filepath.Base(path) == path {
		return h.hasProgram(path)
	}

	cfg := h.dir.cfg
	if cfg.Image != nil {
		return cfg.Image.HasPath(path)
	}

	_, err := os.Stat(path)
	return err == nil && cfg.permitsReading(path)
}

func (h *heir) hasProgram(name string) bool {
	i := slices.IndexFunc(h.env, isEntryOf("PATH"))
	return i >= 0 && slices.ContainsFunc(filepath.SplitList(h.env[i][len("PATH="):]), func(dir string) bool {
		return filepath.IsAbs(dir) && h.HasPath(filepath.Join(dir, name))
	})
}

func (h *heir) HasLocale(name string) bool {
	name = localeKey(name)
	if isBuiltIn := name == "c" || name == "posix"; isBuiltIn {
		return true
	}
	if h.dir.cfg.Image != nil {
		return name == "c.utf8" // few images have another
	}
	return slices.Contains(locales(), name)
}

// locales lists this host's locales, as returned by localeKey.
var locales = sync.OnceValue(func() []string {
	list, _ := exec.Command("locale", "-a").Output() // a host without that program has only the built-in ones
	return strings.Fields(localeKey(string(list)))
})

// localeKey gives en_US.UTF-8 and en_US.utf8 the same spelling.
func localeKey(name string) string { return strings.ReplaceAll(strings.ToLower(name), "-", "") }

func (h *heir) ProjectAt(path string) string {
	p := h.task.Project
	if ShowsProject(h.task) && slices.Contains(p.Paths(), path) {
		return path
	}
	return cmp.Or(p.Alias, h.dir.Shown())
}
