package environment

import (
	"io"
	"os"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// An overlay changes what a program can do. Only the task sees the mount, and the agent of an ordinary user adds a user
// namespace, which has no other user or group. The resulting errors do not mention an overlay, so the worker does.
var (
	// lacksOtherUsers matches the messages of ssh, chgrp and set-id programs in a user namespace.
	lacksOtherUsers = text.MustCompile(`(?i)bad owner or permissions on /(etc|usr)/|` +
		`(chgrp|chown|(change|changing|preserve|preserving) (group|ownership)).*invalid argument|` +
		`owned by uid (0|65534)|effective uid is not 0|must be setuid|\bnew[ug]idmap\b|` +
		`\b(setgroups|set(e|re|res)?[ug]id|fusermount3?|ping|crontabs?)\b.*(not permitted|permission denied|invalid argument)`)

	// cannotRename matches the error for a directory of a lower layer, or for a file from TMPDIR.
	cannotRename = text.MustCompile(`(?i)cross-device link`)

	// callsService matches commands that give a path to a service of the host, which then misses the files.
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
	end process.Tail // of both streams
}

// WatchOverlay returns a watch for one attempt with the spec s. It returns nil if a copy would change nothing.
func WatchOverlay(s *process.Spec) *OverlayWatch {
	if s.Box == nil || s.Box.Image != nil || s.Box.Project != nil {
		return nil
	}
	return &OverlayWatch{}
}

// Tee returns a writer for a stream of the program, which also writes to w.
func (w *OverlayWatch) Tee(stream io.Writer) io.Writer {
	if w == nil || stream == nil {
		return stream
	}
	return io.MultiWriter(&w.end, stream)
}

// Explain returns the outcome of t, with advice if it looks like an effect of the overlay.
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
	if t.Setup == nil { // the tasks of a run share their clone
		options = "-setup true -setup-copy"
	}

	out.Text = withAdvice(out.Text, "note: the task ran in an overlay mount, which can cause this; hint: try "+options)
	out.Cause = &tasks.Cause{Code: tasks.CauseOverlay}
	return out
}
