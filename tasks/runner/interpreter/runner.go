package interpreter

import (
	"context"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/kept"
	"github.com/scagent/scagent/tasks/runner/git"
	"github.com/scagent/scagent/tasks/store/inprocess"
)

// Runner calls functions in Python and Node.js. It is safe for concurrent use.
type Runner struct {
	cfg       workdir.Config
	processes *children.Pool
	git       *git.Runner
	trees     treeIndexes
	values    *inprocess.Table // may be nil
}

// New returns a Runner. Its processes and their directories end with the pool.
func New(cfg workdir.Config, processes *children.Pool, repositories *git.Runner) *Runner {
	cfg.Spares = nil // spare directories help only short programs
	return &Runner{cfg: cfg, processes: processes, git: repositories}
}

// Run runs the attempt. It returns when the function has returned, or its process has ended.
func (r *Runner) Run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	if a.Task.Project == nil {
		return r.run(ctx, a)
	}
	return r.cfg.Projects.CheckPath(ctx, a.Task, func(ctx context.Context, _ bool) tasks.Outcome { return r.run(ctx, a) })
}

func (r *Runner) run(ctx context.Context, a *execution.Attempt) (out tasks.Outcome) {
	a = r.withSeedAsOwnVariable(withSeparableInputs(a))
	input, err := encodeCall(a)
	if err != nil {
		return process.Failure(ctx, err)
	}

	key, ownInTree, err := r.keyOf(ctx, a)
	if err != nil {
		return process.Failure(ctx, err)
	}

	w, load := r.acquire(ctx, a, key)
	if w == nil {
		return load
	}
	defer func() { release(ctx, w, a, &out) }()

	h := w.Home.(*home)
	needsFiles, taken, err := r.takeKept(ctx, a, h)
	if err != nil {
		return process.Failure(ctx, err)
	}
	defer h.freeTaken(taken, &out)

	if err := h.files.Place(ctx, needsFiles, ownInTree); err != nil {
		return process.Failure(ctx, err)
	}
	if ctx.Err() != nil {
		return process.Failure(ctx, ctx.Err())
	}

	out = r.callAndCollect(ctx, w, a, input)
	addUsage(&out, &load)
	return out
}

// callAndCollect makes the call of a in w, whose directory has its inputs.
func (r *Runner) callAndCollect(ctx context.Context, w *children.Warm, a *execution.Attempt, input []byte) (out tasks.Outcome) {
	h := w.Home.(*home)
	r.writeOutUnlessLazy(a.Task, h)

	var keptValue *tasks.Content
	switch {
	case opaque.IsGroup(a.Task):
		out = h.callGroup(ctx, w, a)
	case h.values != nil && opaque.MayStayInProcess(a.Task):
		out, keptValue = r.callAndKeep(ctx, w, a, input)
	default:
		out = h.call(ctx, w, a, input)
	}

	out = h.dir.WithWarnings(out)
	h.dir.NoteMissingVariables(&out)
	h.files.CollectInto(ctx, a, &out)
	environment.NoteMisses(environment.ViewOf(h.spec), a.Task, &out)
	if keptValue != nil {
		r.publishKept(h, keptValue, &out)
	}

	if !hasValue(&out) {
		out.Value = nil
		out.Encoding = tasks.NoValue
	}
	return out
}

// acquire returns an idle process with the given key. If there is none, it starts one, and also
// returns the outcome of loading the task's file. If that fails, the process is nil.
func (r *Runner) acquire(ctx context.Context, a *execution.Attempt, key string) (*children.Warm, tasks.Outcome) {
	w := r.processes.TakeBest(key, func(w *children.Warm) int64 { return r.keptBytes(a.Task, w.Home.(*home)) })
	if w == nil {
		return r.start(ctx, a, key)
	}

	h := w.Home.(*home)
	if err := h.files.UpdateProject(ctx, a); err != nil { // e.g. a read-only directory; a new process starts afresh
		w.End()
		return r.start(ctx, a, key)
	}

	h.workFor(a)
	if a.Preparing != nil {
		a.Preparing("")
	}
	return w, tasks.Outcome{}
}

// release returns w to the pool after the call of a, provided that the process is still usable and
// its directory can be reset. Otherwise it ends the process.
func release(ctx context.Context, w *children.Warm, a *execution.Attempt, out *tasks.Outcome) {
	if kept.IsFailure(out.Code) && kept.Of(ctx, a) != nil {
		h := w.Home.(*home)
		w.Home = nil // so that End doesn't remove the directory
		w.End()
		h.closeAfterFailure(ctx, a)
		return
	}

	if !w.Alive() {
		w.End()
		return
	}

	files := w.Home.(*home).files
	err := files.Reset()
	files.NoteDiscarded(out)

	if err != nil {
		if a.Logger != nil {
			a.Logger.Debug("worker: can't reuse an interpreter process", "task", a.ID, "err", err)
		}
		w.End()
		return
	}
	w.Keep()
}

func addUsage(to, from *tasks.Outcome) {
	to.User += from.User
	to.System += from.System
	to.StdoutBytes += from.StdoutBytes
	to.StderrBytes += from.StderrBytes
}

// separator stands between the fields of a call.
const separator = "\x00"

// encodeEnv encodes the call's environment variables, which form the last fields of the input for
// the loop.
func encodeEnv(a *execution.Attempt) ([]byte, error) {
	env, err := workdir.CallEnv(a)
	if err != nil {
		return nil, err
	}

	if opaque.ModeOf(a.Task) != "" {
		env = append(env, opaque.Variable+"="+opaque.ResultName)
	}

	return []byte(separator + strings.Join(env, separator)), nil
}

// encodeCall returns the input of a call for the loop.
func encodeCall(a *execution.Attempt) ([]byte, error) {
	env, err := encodeEnv(a)
	if err != nil {
		return nil, err
	}

	input := []byte(a.Task.Name + separator + "[")
	for i, arg := range a.Task.Args {
		if i > 0 {
			input = append(input, ',')
		}
		input = append(input, arg...)
	}

	return append(append(input, ']'), env...), nil
}

// AllowIdle decides whether processes are kept after their calls, see children.Pool.AllowIdle.
func (r *Runner) AllowIdle(allowed bool) { r.processes.AllowIdle(allowed) }

// EndIdle ends all idle processes, and waits until they have released their files.
func (r *Runner) EndIdle() { r.processes.Evict(func(*children.Warm) bool { return true }) }

// MakeRoom ends idle interpreters that occupy resources which a needs. a may be an attempt of any
// kind. It ends the ones that use one of a's GPUs or other numbered resources and, if a needs
// memory, the ones that don't fit into freeMemoryBytes. Interpreters that could serve a itself are
// kept.
func (r *Runner) MakeRoom(ctx context.Context, a *execution.Attempt, freeMemoryBytes int64) {
	var key string
	if a.Task.Callee != nil {
		key, _, _ = r.keyOf(ctx, r.withSeedAsOwnVariable(withSeparableInputs(a))) // Run reports the error
	}

	units := unitsOf(a)
	isNeeded := func(unit string) bool { return slices.Contains(units, unit) }

	r.processes.Evict(func(w *children.Warm) bool {
		if w.Key == key {
			return false
		}

		h := w.Home.(*home)
		held := max(h.spec.MemoryBytes, w.PeakMemoryBytes())
		lacksMemory := a.MemoryBytes > 0 && held > freeMemoryBytes
		if lacksMemory || slices.ContainsFunc(h.units, isNeeded) {
			return true
		}

		freeMemoryBytes -= held
		return false
	})
}

// unitsOf returns the numbered resources of an attempt, such as "GPU 1".
func unitsOf(a *execution.Attempt) (units []string) {
	for variable, numbers := range a.Env {
		name, isResource := strings.CutPrefix(variable, "SCAGENT_RESOURCE_")
		if !isResource || strings.EqualFold(name, tasks.Memory) {
			continue
		}

		for number := range strings.SplitSeq(numbers, ",") {
			units = append(units, name+" "+number)
		}
	}
	return units
}
