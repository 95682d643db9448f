package workdir

import (
	"context"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/mask"
)

// RunAndExplain is RunAndCollect, and adds to the cause why the submitter may miss files: the task has named no outputs,
// or has lacked their directory. The text of the outcome stays, because older commands would print it for each task.
func (d *Dir) RunAndExplain(ctx context.Context, a *tasks.Attempt, s *process.Spec, do func() tasks.Outcome) tasks.Outcome {
	t := a.Task
	if !d.receivesResults(t) {
		return d.RunAndCollect(ctx, a, s, do)
	}
	if len(t.CollectedOutputs()) > 0 {
		return d.runWithOutputs(ctx, a, s, do)
	}

	before := d.listBeforeProgram(t)
	out := d.RunAndCollect(ctx, a, s, do)
	if out.Code != tasks.OK || out.StdoutBytes > 0 {
		return out
	}

	if name := d.firstNewFile(t, s, before); name != "" {
		cause := out.Cause.OrZero()
		cause.DiscardedFile = mask.Text(name, t.SecretEnv)
		out.Cause = &cause
	}
	return out
}

// receivesResults reports whether d is the directory in which the program of a task writes its results.
func (d *Dir) receivesResults(t *tasks.Task) bool {
	isOfSetup := d.view != nil && d.view.Keep
	isAroundClone := t.URL != "" && d.view == nil && d.path == d.base
	if isOfSetup || isAroundClone {
		return false
	}
	return t.Dir == "" && !t.Kind.ReturnsValue()
}

// isInLowerLayer reports whether the program of s has run in an overlay whose prepared files include name.
func (d *Dir) isInLowerLayer(s *process.Spec, name string) bool {
	if d.view == nil || s.Box == nil || s.Box.Overlay == nil {
		return false
	}
	return statInLayers(s.Box.Overlay.Lower, filepath.Join(d.view.Sub, name)) != nil
}
