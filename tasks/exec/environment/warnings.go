package environment

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

const (
	// maxNamedFiles is the most file names that a warning lists.
	maxNamedFiles = 3
	// maxNameChars limits the length of each file name in a warning.
	maxNameChars = 30
)

// warnBefore returns a function that records the warnings about the setup in its Dir, and then calls do.
// differing is the result of differingInputs.
func (e *entry) warnBefore(r *recipe, differing []string, do func(*workdir.Dir, *process.Spec) tasks.Outcome) func(*workdir.Dir, *process.Spec) tasks.Outcome {
	f := e.facts()
	if t := r.attempt.Task; r.usesHost() {
		f.installerOnce.Do(func() { f.installer = installerWarning(t.Shell, t.Env) })
	}

	return func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		d.Warn(differenceWarning(differing, d.InputNames()))
		d.Warn(f.installer)
		d.Warn(f.shellWarning())
		d.Warn(e.replacedWarning(r.source.Sub, d.InputNames()))
		return withNotFound(do(d, s), f.notFound())
	}
}

// differingInputs returns the names of the setup's inputs that differ from the files in the commit.
// It applies only if the setup ran without the commit, and otherwise returns nil.
func (c *Cache) differingInputs(ctx context.Context, r *recipe, setup, commit *entry) ([]string, error) {
	if commit == setup {
		return nil, nil
	}

	known := &commit.facts().differences
	if names, ok := known.Load(setup.layout); ok {
		return names.([]string), nil
	}

	var dirs []string
	if r.attempt.Task.Tree != nil {
		summary, err := c.digests.of(ctx, &r.attempt, r.attempt.Task.Tree)
		if err != nil {
			return nil, err
		}
		dirs = summary.dirs
	}

	names, err := workdir.CompareInputs(setup.inputList(), dirs, filepath.Join(commit.files(), r.source.Sub))
	if err != nil {
		return nil, err
	}

	known.Store(setup.layout, names)
	return names, nil
}

// differenceWarning returns a warning that lists the differing files, except for files that the
// task's inputs replace. It returns "" if none are left.
func differenceWarning(differing, inputs []string) string {
	names := slices.DeleteFunc(slices.Clone(differing), func(name string) bool { return slices.Contains(inputs, name) })
	if len(names) == 0 {
		return ""
	}
	return "-setup-in and the commit differ in " + listFiles(names) + ", so the setup may not match the code; hint: pull or push the change, or drop -setup-in"
}

func listFiles(names []string) string {
	var shown []string
	for _, name := range names[:min(len(names), maxNamedFiles)] {
		shown = append(shown, phrase.Shorten(phrase.Line(name), maxNameChars))
	}

	list := strings.Join(shown, ", ")
	if len(shown) < len(names) {
		list += " and others"
	}
	return list
}
