package workdir

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/mask"
)

// RunAndExplain calls RunAndCollect, and then records in the outcome's Cause why the submitter may
// not get the files they expect: the task declared no outputs, an output's directory didn't exist,
// a result was still being written, or the task wrote outside its project. It also records that a
// failed task used a program from the real home directory, and which variables the task lacked. It
// leaves the outcome's Text unchanged, because commands would print it for every task.
func (d *Dir) RunAndExplain(ctx context.Context, a *tasks.Attempt, s *process.Spec, do func() tasks.Outcome) tasks.Outcome {
	out := d.runAndFindUnfinished(a.Task, s, func() tasks.Outcome { return d.runAndFindMissing(ctx, a, s, do) })
	d.noteProgramInHome(&out, a.Task, s)
	d.NoteMissingVariables(&out)
	return out
}

func (d *Dir) runAndFindMissing(ctx context.Context, a *tasks.Attempt, s *process.Spec, do func() tasks.Outcome) tasks.Outcome {
	t := a.Task
	if t.Project != nil {
		return d.runAndFindStrays(t, s, func() tasks.Outcome { return d.RunAndCollect(ctx, a, s, do) })
	}
	if !d.receivesResults(t) {
		return d.RunAndCollect(ctx, a, s, do)
	}
	if len(t.CollectedOutputs()) > 0 {
		return d.runWithOutputs(ctx, a, s, do)
	}

	before := d.listBeforeProgram(t)
	out := d.RunAndCollect(ctx, a, s, do)
	if out.Code == tasks.OK {
		noteDiscarded(&out, t, d.firstNewFile(t, s, before))
	}
	return out
}

// noteDiscarded sets the outcome's Cause.DiscardedFile to name, unless name is empty or the field
// is already set.
func noteDiscarded(out *tasks.Outcome, t *tasks.Task, name string) {
	if name != "" && out.Cause.OrZero().DiscardedFile == "" {
		editCause(out).DiscardedFile = mask.Text(name, t.SecretEnv)
	}
}

// noteTraces reports a file that the task wrote but that won't be returned. It picks one from
// traces, the changes that were found when the directory was returned to the cache.
func (d *Dir) noteTraces(out *tasks.Outcome, t *tasks.Task, traces []string) {
	if out.Code != tasks.OK || !d.receivesResults(t) || hasResults(t, out.Code) {
		return
	}

	prefix := strings.TrimPrefix(d.layout.sub+"/", "/")
	for _, trace := range traces {
		name, isInside := strings.CutPrefix(trace, prefix)
		if isInside && !slices.ContainsFunc(strings.Split(name, "/"), isByproduct) && !isCheckpointPath(t, name) {
			noteDiscarded(out, t, name)
			return
		}
	}
}

// receivesResults reports whether d is the directory in which the program of a task writes its results.
func (d *Dir) receivesResults(t *tasks.Task) bool {
	isAroundClone := t.URL != "" && d.view == nil && d.path == d.base
	if d.isOfSetup() || isAroundClone {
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
