package jobs

import (
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// applyShared applies the changes that a retry makes to all of its tasks: the setup, the
// environment variables and the files.
func (c *retryChanges) applyShared(t *tasks.Task) error {
	if t.Setup != nil {
		own := *t.Setup // don't modify a schedule's stored setup
		own.Inputs = slices.Clone(own.Inputs)
		t.Setup = &own
	}

	if c.Setup != "" {
		if t.Setup == nil {
			t.Setup = &tasks.Setup{}
		}
		t.Setup.Line = c.Setup
	}
	if err := c.changeSetupTimeout(t); err != nil {
		return err
	}
	c.changeVariables(t)
	t.Always = t.Always || c.Always

	if err := c.changeProject(t); err != nil {
		return err
	}
	if err := c.files.applyWithSetup(t); err != nil {
		return err
	}
	return c.setupFiles.applyToSetup(t)
}

// changeSetupTimeout gives the setup of a task the new time limit, if there is one.
func (c *retryChanges) changeSetupTimeout(t *tasks.Task) error {
	if t.Setup != nil && slices.Contains(c.Clear, api.ClearSetupTimeout) {
		t.Setup.Timeout = 0
	}

	timeout, err := c.SetupTimeout()
	if err != nil || timeout == 0 {
		return err
	}
	if t.Setup == nil {
		return api.BadRequest("-setup-timeout doesn't apply, because the job has no setup; hint: to limit its tasks, use -timeout")
	}

	t.Setup.Timeout = timeout
	return nil
}

// changeVariables gives a task the new variables. They are equal for all tasks, so the setup gets them too.
func (c *retryChanges) changeVariables(t *tasks.Task) {
	t.SetVariables(c.Env, c.SecretEnv)
	if t.Setup == nil {
		return
	}

	t.Setup.TaskEnv = slices.DeleteFunc(slices.Clone(t.Setup.TaskEnv), func(name string) bool {
		_, isPlain := c.Env[name]
		_, isSecret := c.SecretEnv[name]
		return isPlain || isSecret
	})
}

// applyToSetup gives the setup of a task the new inputs. r may be nil.
func (r *replacedInputs) applyToSetup(t *tasks.Task) error {
	if r == nil {
		return nil
	}
	if t.Setup == nil {
		return api.BadRequest("the job has no setup to read these files; hint: add one with -setup, or upload the files with -in")
	}

	t.Setup.Apart = true
	t.Setup.WithoutCommit = t.URL != ""
	if r.removal == nil {
		r.removal = r.with(tasks.Task{})
	}
	return dividedInputs{setup: r, task: r.removal}.apply(t)
}

// applyWithSetup gives t the new inputs, dividing them between the task and its setup if the setup
// has files of its own. An input goes to the setup if the setup already has that name or a
// directory above it. r may be nil.
func (r *replacedInputs) applyWithSetup(t *tasks.Task) error {
	if r == nil || t.Setup == nil || !t.Setup.Apart {
		return r.apply(t)
	}

	script := scriptOf(t)
	key := script + "\x00" + filesKey(t.Setup)
	parts, known := r.divided[key]
	if !known {
		var err error
		if parts, err = r.divide(t.Setup, script); err != nil {
			return err
		}
		r.divided[key] = parts
	}
	return parts.apply(t)
}

// scriptOf returns the name of the script that t runs, provided that it is one of the task's own
// files and not its setup's. Otherwise it returns "".
func scriptOf(t *tasks.Task) string {
	if t.Callee == nil {
		return t.Name
	}
	if slices.ContainsFunc(t.Inputs, func(in tasks.Input) bool { return in.Name == t.Callee.File }) {
		return t.Callee.File
	}
	return ""
}

// dividedInputs is a retry's new inputs, split into the setup's and the task's. Each half removes
// the old files with any of the new names, so that an old file of the task can't hide a new file of
// its setup.
type dividedInputs struct{ setup, task *replacedInputs }

func (d dividedInputs) apply(t *tasks.Task) error {
	files := tasks.Task{Inputs: t.Setup.Inputs, Tree: t.Setup.Tree}
	if err := d.setup.apply(&files); err != nil {
		return err
	}
	t.Setup.Inputs = files.Inputs
	t.Setup.Tree = files.Tree

	return d.task.apply(t)
}

// filesKey returns a text that is equal for setups whose files have the same names.
func filesKey(s *tasks.Setup) string {
	parts := each(s.Inputs, func(in tasks.Input) string { return in.Name })
	if s.Tree != nil {
		parts = append(parts, "", s.Tree.Blob+string(s.Tree.Inline))
	}
	return strings.Join(parts, "\x00")
}

// divide separates the inputs that belong to a setup from the others. script is the name of the file that the task runs, or empty.
func (r *replacedInputs) divide(s *tasks.Setup, script string) (d dividedInputs, err error) {
	has := map[string]bool{}
	for _, in := range s.Inputs {
		has[path.Clean(in.Name)] = true
	}
	err = eachTreeEntry(r.b, s.Tree, func(e *filetree.Entry, _ *filetree.Reader) error {
		has[e.Name] = true
		return nil
	})
	if err != nil {
		return d, err
	}

	belongs := func(name string) bool {
		if name == script {
			return false
		}
		for name = path.Clean(name); !has[name]; name = path.Dir(name) {
			if name == path.Dir(name) {
				return false
			}
		}
		return true
	}

	if d.setup, err = r.only(belongs); err != nil {
		return d, err
	}
	d.task, err = r.only(func(name string) bool { return !belongs(name) })
	return d, err
}

// only returns a copy of r that adds only the new inputs for which selected returns true.
func (r *replacedInputs) only(selected func(name string) bool) (*replacedInputs, error) {
	files := tasks.Task{Inputs: slices.DeleteFunc(slices.Clone(r.files.Inputs), func(in tasks.Input) bool { return !selected(in.Name) })}

	hasEntries := false
	err := eachTreeEntry(r.b, r.files.Tree, func(e *filetree.Entry, _ *filetree.Reader) error {
		hasEntries = hasEntries || selected(e.Name)
		return nil
	})
	if err != nil || !hasEntries {
		return r.with(files), err
	}

	files.Tree, err = r.storeTree(func(w *filetree.Writer) error { return r.copyTree(w, r.files.Tree, selected) })
	return r.with(files), err
}

// with returns a replacedInputs that removes the same old files as r, but adds files instead of r's
// new inputs.
func (r *replacedInputs) with(files tasks.Task) *replacedInputs {
	return &replacedInputs{ctx: r.ctx, b: r.b, files: files, isDir: r.isDir, merged: map[string]*tasks.Content{}}
}
