package environment

import (
	"io"
	"os"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Running in an overlay mount breaks some programs. Only the task can see the mount, and an agent
// that isn't root also needs a user namespace, in which no other user or group exists. The
// resulting errors don't mention the overlay, so the worker recognizes them with these patterns and
// adds a note.
var (
	// lacksOtherUsers matches the messages of ssh, chgrp and set-id programs in a user namespace.
	lacksOtherUsers = text.MustCompile(`(?i)bad owner or permissions on /(etc|usr)/|` +
		`(chgrp|chown|(change|changing|preserve|preserving) (group|ownership)).*invalid argument|` +
		`owned by uid (0|65534)|effective uid is not 0|must be setuid|\bnew[ug]idmap\b|` +
		`\b(setgroups|set(e|re|res)?[ug]id|fusermount3?|ping|crontabs?)\b.*(not permitted|permission denied|invalid argument)`)

	// cannotRename matches the error from renaming a directory of a lower layer, or moving a file
	// from TMPDIR.
	cannotRename = text.MustCompile(`(?i)cross-device link`)

	// callsService matches commands that pass a path to a service on the host, which can't see the
	// files in the overlay.
	callsService = text.MustCompile(`\b(docker|podman|nerdctl)\b.*( -v| --volume| --mount|compose)|\bsystemd-run\b|bind source path`)
	missesFile   = text.MustCompile(`(?i)no such file|not found|does not exist|(cannot|can't|could not) (find|open)|ENOENT`)
)

// looksLikeOverlay reports whether an overlay may have caused the failure of a command with this output.
func looksLikeOverlay(command, output string, inUserNamespace bool) bool {
	if inUserNamespace && lacksOtherUsers.MatchString(output) {
		return true
	}

	serviceMissesFile := missesFile.MatchString(output) && callsService.MatchString(command+"\n"+output)
	return serviceMissesFile || cannotRename.MatchString(output)
}

// wantsCopy reports whether a task has asked for a plain copy in place of an overlay.
func wantsCopy(t *tasks.Task) bool { return t.Setup != nil && t.Setup.Copy }

// OverlayWatch explains the failure of a program that has run in an overlay on the host. A nil OverlayWatch does nothing.
type OverlayWatch struct {
	end process.Tail // the end of stdout and stderr together
}

// WatchOverlay returns an OverlayWatch for one attempt that runs with the spec s. It returns nil if
// running in a plain copy would make no difference.
func WatchOverlay(s *process.Spec) *OverlayWatch {
	if s.Box == nil || s.Box.Image != nil || s.Box.Project != nil {
		return nil
	}
	return &OverlayWatch{}
}

// Tee returns a writer that writes to stream and also records the output in w.
func (w *OverlayWatch) Tee(stream io.Writer) io.Writer {
	if w == nil || stream == nil {
		return stream
	}
	return io.MultiWriter(&w.end, stream)
}

// Explain returns out, the outcome of t, adding advice if the failure seems to be caused by the
// overlay.
func (w *OverlayWatch) Explain(t *tasks.Task, out tasks.Outcome) tasks.Outcome {
	hasFailedItself := out.Code == tasks.Exit || out.Code == tasks.Failed
	if w == nil || !hasFailedItself || out.Cause != nil {
		return out
	}

	command := t.Shell + strings.Join(t.Argv, " ")
	if !looksLikeOverlay(command, w.end.String(), os.Geteuid() != 0) {
		return out
	}

	options := "-setup-copy"
	if t.Setup == nil { // without a setup, the overlay is on the clone that the job's tasks share
		options = "-setup true -setup-copy"
	}

	out.Text = withAdvice(out.Text, "note: the task ran in an overlay mount, which can cause this; hint: try "+options)
	out.Cause = &tasks.Cause{Code: tasks.CauseOverlay}
	return out
}
