package workdir

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/mask"
)

// RunAndExplain calls RunAndCollect, and then records in the outcome's Cause why the submitter may
// not get the files they expect: the task declared no outputs, an output's directory didn't exist,
// a result was still being written, or the task wrote outside its project. It also records that a
// failed task used a program from the real home directory, and which variables the task lacked. It
// leaves the outcome's Text unchanged, because commands would print it for every task.
func (d *Dir) RunAndExplain(ctx context.Context, a *execution.Attempt, s *process.Spec, do func() tasks.Outcome) tasks.Outcome {
	out := d.runAndFindUnfinished(a.Task, s, func() tasks.Outcome { return d.runAndFindMissing(ctx, a, s, do) })
	d.noteProgramInHome(&out, a.Task, s)
	d.NoteMissingVariables(&out)
	return out
}

func (d *Dir) runAndFindMissing(ctx context.Context, a *execution.Attempt, s *process.Spec, do func() tasks.Outcome) tasks.Outcome {
	t := a.Task
	if t.Project != nil {
		return d.runAndFindStrays(t, s, func() tasks.Outcome { return d.RunAndCollect(ctx, a, s, do) })
	}
	if !d.receivesResults(t) {
		return d.RunAndCollect(ctx, a, s, do)
	}
	if len(outputs.Collected(t)) > 0 {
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

// runWithOutputs runs a task that declares outputs, and collects them. If the task fails and
// complains about a missing output directory, it sets Cause.MissingOutputDir.
func (d *Dir) runWithOutputs(ctx context.Context, a *execution.Attempt, s *process.Spec, do func() tasks.Outcome) tasks.Outcome {
	if s.Stderr == nil || a.Task.Entrypoint { // such a program runs in the image's WORKDIR
		return d.RunAndCollect(ctx, a, s, do)
	}

	var stderr process.Tail
	s.Stderr = io.MultiWriter(&stderr, s.Stderr)

	missing := ""
	out := d.RunAndCollect(ctx, a, s, func() tasks.Outcome {
		out := do()
		missing = d.missingOutputDir(a.Task, s, stderr.String()) // check before the outputs are moved away
		return out
	})

	hasFailedItself := out.Code == tasks.Exit || out.Code == tasks.Failed
	if hasFailedItself && missing != "" {
		editCause(&out).MissingOutputDir = missing
	}
	return out
}

// missingOutputDir returns an output's directory that doesn't exist and that the program mentioned
// in stderr, or "". Being absent isn't enough, because many programs create their directories late.
func (d *Dir) missingOutputDir(t *tasks.Task, s *process.Spec, stderr string) string {
	root, err := d.open()
	if err != nil || stderr == "" {
		return ""
	}

	for _, pattern := range outputs.Collected(t) {
		dir := mentionedDir(pattern, stderr)
		if dir == "" {
			continue
		}

		if _, err := root.Lstat(dir); errors.Is(err, fs.ErrNotExist) && !d.isInLowerLayer(s, dir) {
			return dir
		}
	}
	return ""
}

// mentionedDir returns the directory of an output pattern if message mentions a path that belongs
// to that output, and otherwise "". It looks only for the path, because the rest of an error
// message depends on the program and the language.
func mentionedDir(pattern, message string) string {
	prefix, isWhole := literalPrefix(path.Clean(pattern))
	if isWhole && hasWordWithPrefix(message, prefix+"/") { // the output is a directory
		return prefix
	}

	dir := path.Dir(prefix)
	isNamed := hasWordWithPrefix(message, prefix) || strings.Contains(message, "'"+dir+"'")
	if dir == "." || !isNamed {
		return ""
	}
	return dir
}

// hasWordWithPrefix reports whether a word of a message, or an element of a path in it, begins with prefix.
func hasWordWithPrefix(message, prefix string) bool {
	for _, before := range "\n /'\"`‘“" {
		if strings.Contains("\n"+message, string(before)+prefix) {
			return true
		}
	}
	return false
}

// literalPrefix returns a pattern up to its first wildcard, without escapes.
func literalPrefix(pattern string) (prefix string, isWhole bool) {
	var b strings.Builder
	for i := 0; i < len(pattern); i++ {
		switch pattern[i] {
		case '*', '?', '[':
			return b.String(), false
		case '\\':
			i = min(i+1, len(pattern)-1)
		}
		b.WriteByte(pattern[i])
	}
	return b.String(), true
}
