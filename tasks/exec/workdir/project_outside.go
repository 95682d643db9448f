package workdir

import (
	"context"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outside"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/syntax/filename"
)

const environmentRemedies = "create it there, use -image mine or -setup, or deactivate it"

type activatedKey struct{}

// checkOutside returns an error if this worker lacks something that a task needs from outside its
// project. Otherwise it returns a context that carries the environments which activate will use.
func (c *Config) checkOutside(ctx context.Context, t *tasks.Task, isShown bool) (context.Context, error) {
	files, environments := outside.FilesOf(t), outside.EnvironmentsOf(t)
	if len(files)+len(environments) == 0 {
		return ctx, nil
	}

	var usable []outside.Environment
	err := process.AsUser(c.User, func() error {
		for _, f := range files {
			if !isShown || !seesFile(t, f) {
				return unseenFileError(t.Project, f)
			}
		}

		for _, e := range environments {
			err := checkEnvironment(e, isShown)
			if err == nil {
				usable = append(usable, e)
			} else if e.IsRequired {
				return unsuited(tasks.CauseNoEnvironment, err)
			}
		}
		return nil
	})
	return context.WithValue(ctx, activatedKey{}, usable), err
}

// unsuited returns the error for an attempt to which this worker can't show what it would see on the
// submitter's host. Like a failed setup, it keeps the job's other tasks away from the worker.
func unsuited(code tasks.CauseCode, why error) *process.Error {
	return &process.Error{Code: tasks.SetupFailed, Fault: tasks.FaultStart, Err: why, Text: why.Error(), Cause: &tasks.Cause{Code: code}}
}

// seesFile reports whether a task whose project is mounted finds the submitter's file f next to it.
func seesFile(t *tasks.Task, f outside.File) bool {
	file := filepath.Join(t.Project.Path, f.Name)
	if t.Image == nil {
		return f.Identity.IsAt(file)
	}

	return slices.ContainsFunc(t.Mounts, func(m tasks.Mount) bool {
		below, _ := filepath.Rel(m.Target(), file)
		return filename.WithinOnHost(file, m.Target()) && f.Identity.IsAt(filepath.Join(m.Dir, below))
	})
}

func unseenFileError(p *tasks.Project, f outside.File) error {
	// Give both paths as the user would type them, in the directory where the task starts.
	toTop := strings.Repeat("../", len(strings.FieldsFunc(p.Start, func(r rune) bool { return r == '/' })))
	root := path.Clean(toTop + strings.Repeat("../", strings.Count(f.Name+"/", "../")))

	subject := tasks.QuoteWord(toTop + f.Name)
	if f.Manifest != "" {
		subject += ", which " + f.Manifest + " refers to,"
	}
	return unsuited(tasks.CauseUnsuited, fmt.Errorf("%s is outside the project, and the task wouldn't see your copy of it; "+
		"hint: upload it too with -project-root %s", subject, root))
}

func checkEnvironment(e outside.Environment, isShown bool) error {
	if err := e.Check(); err != nil && e.InProject != "" {
		return fmt.Errorf("%w; hint: don't skip it with -gitignore or -exclude, or %s", err, environmentRemedies)
	} else if err != nil {
		return fmt.Errorf("%w; hint: %s", err, environmentRemedies)
	}
	if e.HasProject && !isShown {
		return fmt.Errorf("your %s refers to the project's absolute path, which can't be mounted; hint: use -setup", e.Title())
	}
	return nil
}

// activate sets the variables of the environments that checkOutside has found usable.
func activate(ctx context.Context, t *tasks.Task, s *process.Spec) {
	usable, _ := ctx.Value(activatedKey{}).([]outside.Environment)

	for _, e := range slices.Backward(usable) {
		prependToPath(s.Env, "", []string{e.Programs()})
		for name, value := range e.Variables() {
			if _, hasOwn := t.Env[name]; !hasOwn {
				s.Env = append(s.Env, name+"="+value)
			}
		}
	}
}

// arrangeSurroundings decides what a task whose project is mounted sees of the worker's files nearby.
func (d *Dir) arrangeSurroundings(ctx context.Context, t *tasks.Task, s *process.Spec) error {
	if t.Image != nil {
		return nil
	}

	box := s.Box.Project
	if box.Hidden = outside.ForeignWorkTrees(t); box.Hidden != nil {
		box.Visible = dirsInUse(s.Env, t.Project)
	}

	usable, _ := ctx.Value(activatedKey{}).([]outside.Environment)
	for _, e := range usable {
		if e.InProject != "" && filepath.IsLocal(e.InProject) {
			if err := d.makeDir(e.InProject); err != nil {
				return err
			}
			box.Uncovered = append(box.Uncovered, e.Dir)
		}
	}
	return nil
}

// dirsInUse returns the directories to which the variables in env send a program. For a bin directory
// that is its whole installation, such as a virtualenv or node_modules.
func dirsInUse(env []string, p *tasks.Project) (dirs []string) {
	for _, entry := range env {
		name, value, _ := strings.Cut(entry, "=")
		if name != "PATH" && name != "HOME" && name != "TMPDIR" {
			continue
		}

		for _, dir := range filepath.SplitList(value) {
			dir = filepath.Clean(dir)
			isAboveProject := slices.ContainsFunc(p.Paths(), func(top string) bool { return filename.WithinOnHost(top, filepath.Dir(dir)) })
			if strings.HasSuffix(dir, "bin") && !isAboveProject {
				dir = filepath.Dir(dir)
			}
			if filepath.IsAbs(dir) {
				dirs = append(dirs, dir)
			}
		}
	}
	return dirs
}
