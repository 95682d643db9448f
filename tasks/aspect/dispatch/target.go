// Package dispatch has what agents, masters and workers share about where tasks run, and how many:
// the description of a worker, the resources that a task takes, and the targets that scagent derives.
package dispatch

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// WithoutSelection returns a target for any one of the workers that t doesn't rule out by other means
// than On and Where.
func WithoutSelection(t tasks.Target) tasks.Target {
	return tasks.Target{Except: t.Except, Force: t.Force, Trusted: t.Trusted, SecretsToAnyHost: t.SecretsToAnyHost, Named: GivenNames(t)}
}

// GivenNames returns the entries of On and Named, without duplicates.
func GivenNames(t tasks.Target) []string {
	names := slices.Concat(t.On, t.Named)
	slices.Sort(names)
	return slices.Compact(names)
}

// OneWorker converts t to a target for any one of the workers that t allows, including workers that
// haven't joined the pool yet. The error wraps ErrBadTarget if t is invalid, or uses name patterns or
// Force.
func OneWorker(t tasks.Target) (tasks.Target, error) {
	if err := t.Validate(); err != nil {
		return t, err
	}
	if slices.ContainsFunc(t.On, tasks.IsNamePattern) || t.Force {
		return t, fmt.Errorf("%w: a job can't use name patterns or Force; hint: use Where", tasks.ErrBadTarget)
	}

	if len(t.On) > 0 {
		names, _ := json.Marshal(t.On) // cannot fail for strings
		t.Where = "name in " + string(names)
	}
	return tasks.Target{
		Where:   t.Where,
		N:       1,
		Prefer:  t.Prefer,
		Except:  t.Except,
		Trusted: t.Trusted,

		SecretsToAnyHost: t.SecretsToAnyHost,
		Named:            GivenNames(t),
	}, nil
}

// Search returns the condition of a job that halts after a number of successes, as a search does.
// Otherwise it returns nil.
func Search(o *tasks.Options) *tasks.Halt {
	// Some stored jobs have ClientHalt instead of Pace.
	halt := o.ClientHalt
	if o.Pace != nil && o.Pace.Halt.What != "" {
		halt = &o.Pace.Halt
	}

	if halt == nil || halt.What != "success" {
		return nil
	}
	return halt
}
