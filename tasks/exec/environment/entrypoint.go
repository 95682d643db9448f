package environment

import (
	"cmp"
	"path"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// loginOf returns the value for sandbox.Image.Login: the user in the image whose home directory the
// task and its setup get. It returns "" if they don't get the home of a user in the image.
func loginOf(t *tasks.Task, v *tasks.ImageVariant) string {
	if !t.HasOwnHome() || v.Snapshot { // a snapshot has the submitter's HOME
		return ""
	}
	return cmp.Or(v.User, "0")
}

// entrypointOf returns an image's ENTRYPOINT. It treats [""] as none, because that is how a
// Dockerfile removes its base image's ENTRYPOINT.
func entrypointOf(v *tasks.ImageVariant) []string {
	if slices.Equal(v.Entrypoint, []string{""}) {
		return nil
	}
	return v.Entrypoint
}

// usesCmd reports whether a task has no command of its own and runs the image's CMD.
func usesCmd(t *tasks.Task) bool {
	hasCommand := len(t.Argv) > 0 || t.Shell != ""
	return t.Entrypoint && t.Kind == tasks.Command && !hasCommand
}

// checkCommand returns an error if neither a task nor its image has a command.
func checkCommand(t *tasks.Task, v *tasks.ImageVariant) error {
	if usesCmd(t) && len(entrypointOf(v)) == 0 && len(v.Cmd) == 0 {
		return process.BadInput("the image %s has no ENTRYPOINT or CMD; hint: add a command to run", phrase.Shorten(t.Image.Name, 100))
	}
	return nil
}

// startAsBuilt applies the image's ENTRYPOINT, CMD and WORKDIR to s. A task with a project ignores
// WORKDIR. For a File task, the runner appends the command later.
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

// advisingEntrypoint wraps do, which runs a task in an image, so that a "program not found" failure
// gets a hint to try -entrypoint. The hint can't depend on whether the image has an ENTRYPOINT,
// because only tasks with their own home directory include the image's configuration.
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
		out.Text = withAdvice(out.Text, "hint: "+phrase.EntrypointAdvice)
		return out
	}
}
