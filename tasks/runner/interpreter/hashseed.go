package interpreter

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/processor"
	"github.com/scagent/scagent/tasks/opaque"
)

// The calls of a graph must agree on hash(), so they set hashSeedVariable to the seed of their run. All processes of an executor
// start with that seed, and hide the variable. So a graph needs no processes of its own, unless the user has set a seed.

const (
	hashSeedVariable = "PYTHONHASHSEED"
	// hideVariable names a variable that loop.py removes.
	hideVariable = "SCAGENT_HIDE"
)

func isHashSeed(entry string) bool { return strings.HasPrefix(entry, hashSeedVariable+"=") }

// addHashSeed gives the process of h the seed of its run, unless it has one.
func (r *Runner) addHashSeed(h *home, a *tasks.Attempt) {
	if r.usesSeedOfRun(a.Task) && !slices.ContainsFunc(h.spec.Env, isHashSeed) {
		h.spec.Env = append(h.spec.Env, hashSeedVariable+"="+opaque.HashSeed(a.Run), hideVariable+"="+hashSeedVariable)
	}
}

// usesSeedOfRun reports whether t is a call of an executor, for which neither this host nor the image sets a seed.
func (r *Runner) usesSeedOfRun(t *tasks.Task) bool {
	if _, isSet := r.cfg.Env[hashSeedVariable]; isSet || !opaque.IsOfPythonPackage(t) {
		return false
	}
	if t.Image == nil {
		return true
	}

	variant := processor.VariantOf(t.Image)
	return variant != nil && !slices.ContainsFunc(variant.Env, isHashSeed)
}

// withSeedAsOwnVariable returns a, unless it sets the seed that its process has anyway. It then returns a copy in which that
// variable needs no new process.
func (r *Runner) withSeedAsOwnVariable(a *tasks.Attempt) *tasks.Attempt {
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
