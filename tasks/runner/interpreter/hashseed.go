package interpreter

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/inherited"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/processor"
)

// The calls of a graph must agree on Python's hash(), so they set hashSeedVariable to a seed
// derived from their run. Every process that serves a Python executor starts with that seed anyway,
// and hides the variable from user code. A graph can therefore use the same processes as other
// calls, unless the user has set a seed.

const (
	hashSeedVariable = "PYTHONHASHSEED"
	// hideVariable is the environment variable that tells loop.py which other variable to remove.
	hideVariable = "SCAGENT_HIDE"
)

func isHashSeed(entry string) bool { return strings.HasPrefix(entry, hashSeedVariable+"=") }

// addHashSeed sets PYTHONHASHSEED for the process of h to the seed of a's run. It does so only for
// calls from a Python executor, and only if no seed is set yet.
func (r *Runner) addHashSeed(h *home, a *execution.Attempt) {
	if r.usesSeedOfRun(a.Task) && !slices.ContainsFunc(h.spec.Env, isHashSeed) {
		h.spec.Env = append(h.spec.Env, hashSeedVariable+"="+opaque.HashSeed(a.Run), hideVariable+"="+hashSeedVariable)
	}
}

// usesSeedOfRun reports whether t is a call of an executor, for which no seed is set by this host, the
// image or the submitter's shell.
func (r *Runner) usesSeedOfRun(t *tasks.Task) bool {
	if _, isSet := r.cfg.Env[hashSeedVariable]; isSet || !opaque.IsOfPythonPackage(t) {
		return false
	}
	if _, isInherited := inherited.Of(t).Values[hashSeedVariable]; isInherited {
		return false
	}
	if t.Image == nil {
		return true
	}

	variant := processor.VariantOf(t.Image)
	return variant != nil && !slices.ContainsFunc(variant.Env, isHashSeed)
}

// withSeedAsOwnVariable keeps a task's PYTHONHASHSEED from forcing a new process. If the task sets
// the seed that its process would have anyway, it returns a copy of a that treats the variable as
// per-call (Callee.OwnEnv). Otherwise it returns a.
func (r *Runner) withSeedAsOwnVariable(a *execution.Attempt) *execution.Attempt {
	seed, isSet := a.Task.Env[hashSeedVariable]
	if !isSet || seed != opaque.HashSeed(a.Run) || !r.usesSeedOfRun(a.Task) {
		return a
	}

	t := *a.Task
	callee := *t.Callee
	callee.OwnEnv = append(slices.Clip(callee.OwnEnv), hashSeedVariable)
	t.Callee = &callee

	if t.Setup != nil {
		setup := *t.Setup
		setup.TaskEnv = slices.DeleteFunc(slices.Clone(setup.TaskEnv), func(name string) bool { return name == hashSeedVariable })
		t.Setup = &setup
	}

	changed := *a
	changed.Task = &t
	return &changed
}
