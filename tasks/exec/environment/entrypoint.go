package environment

import (
	"cmp"
	"path"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// loginOf returns the user of an image whose home a task and its setup get, or "". See sandbox.Image.Login.
func loginOf(t *tasks.Task, v *tasks.ImageVariant) string {
	if !t.HasOwnHome() || v.Snapshot { // a snapshot has the submitter's HOME
		return ""
	}
	return cmp.Or(v.User, "0")
}

// entrypointOf returns the ENTRYPOINT of an image. A Dockerfile removes that of its base with [""].
func entrypointOf(v *tasks.ImageVariant) []string {
	if slices.Equal(v.Entrypoint, []string{""}) {
		return nil
	}
	return v.Entrypoint
}

// usesCmd reports whether a task leaves its command to the image.
func usesCmd(t *tasks.Task) bool {
	hasCommand := len(t.Argv) > 0 || t.Shell != ""
	return t.Entrypoint && t.Kind == tasks.Command && !hasCommand
}

// checkCommand returns an error if neither a task nor its image has a command.
func checkCommand(t *tasks.Task, v *tasks.ImageVariant) error {
	if usesCmd(t) && len(entrypointOf(v)) == 0 && len(v.Cmd) == 0 {
		return process.BadInput("the image %s has no ENTRYPOINT or CMD; hint: add a command to run", tasks.Shorten(t.Image.Name, 100))
	}
	return nil
}

// startAsBuilt gives s the ENTRYPOINT, CMD and WORKDIR of the image. The runner of a file appends its command.
func (img *image) startAsBuilt(t *tasks.Task, s *process.Spec) {
	if usesCmd(t) {
		s.Argv = img.variant.Cmd
	}
	s.Argv = slices.Concat(entrypointOf(img.variant), s.Argv)

	if t.Project != nil {
		return
	}

	s.Dir = path.Join("/", img.variant.WorkDir)
	s.Box.Image.WorkDir = s.Dir
}

// advisingEntrypoint wraps the function that runs a task in an image. It names -entrypoint if a program is not found.
// Only tasks with their own home bring the image's configuration, so the advice cannot depend on that.
func advisingEntrypoint(t *tasks.Task, do func(*workdir.Dir, *process.Spec) tasks.Outcome) func(*workdir.Dir, *process.Spec) tasks.Outcome {
	takesOption := t.Kind == tasks.Command || t.Kind == tasks.File
	if t.Entrypoint || !takesOption || t.Image.IsSnapshot() {
		return do
	}

	return func(d *workdir.Dir, s *process.Spec) tasks.Outcome {
		out := do(d, s)
		cause := out.Cause.OrZero()
		lacksShell := cause.Program == process.Shell("")[0]
		if out.Exit != exitNotFound || lacksShell {
			return out
		}

		cause.WithoutEntrypoint = true
		out.Cause = &cause
		out.Text = withAdvice(out.Text, "hint: "+tasks.EntrypointAdvice)
		return out
	}
}
