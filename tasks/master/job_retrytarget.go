package master

import (
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/schedule"
)

// TargetChange replaces parts of a job's target for a retry. If On or Where is set, they replace
// both of the target's fields. Except replaces the target's exclusions if it or On is set. The zero
// value leaves the target unchanged.
type TargetChange struct {
	On     []string
	Where  string
	Except []string
}

// selects reports whether the change selects new workers, rather than only excluding some.
func (c *TargetChange) selects() bool { return c != nil && (len(c.On) > 0 || c.Where != "") }

// Apply returns t with the change applied. c may be nil.
func (c *TargetChange) Apply(t tasks.Target) tasks.Target {
	if c == nil {
		return t
	}

	if len(c.Except) > 0 {
		t.Except = c.Except
	}
	if c.selects() {
		t.On = c.On
		t.Where = c.Where
		t.All = false
		t.Force = t.Force && len(c.On) > 0
	}
	if len(c.On) > 0 {
		t.N = 0
		t.Percent = 0
		t.Except = c.Except // naming a worker overrides an earlier -except
	}
	return t
}

// String formats the change as command-line flags.
func (c *TargetChange) String() string {
	var flags []string
	if len(c.On) > 0 {
		flags = append(flags, "-on "+tasks.QuoteWord(strings.Join(c.On, ",")))
	}
	if c.Where != "" {
		flags = append(flags, "-where "+tasks.QuoteWord(c.Where))
	}
	if len(c.Except) > 0 {
		flags = append(flags, "-except "+tasks.QuoteWord(strings.Join(c.Except, ",")))
	}
	return strings.Join(flags, " ")
}

// retarget is a TargetChange with the workers that it chooses from. It implements rounds.TargetChange.
type retarget struct {
	*TargetChange
	roster *roster
}

func (c retarget) NamesWorkers() bool { return len(c.On) > 0 }
func (c retarget) OnlyExcludes() bool { return !c.selects() }

// Allowed returns the ids of the workers that a changed target allows. If the change only excludes workers,
// these are the present workers of the job without the excluded ones.
func (c retarget) Allowed(s tasks.Submission, present []string) (ids []string, err error) {
	ro := c.roster
	s.Target = c.Apply(dispatch.WithoutSelection(s.Target))
	s.Options.Detached = true
	s.Options.Expect = 0
	s.Options.ExpectAll = false
	if err := s.Target.Validate(); err != nil {
		return nil, err
	}

	ro.m.mu.Lock()
	defer ro.m.mu.Unlock()

	var found []*schedule.Worker
	if c.selects() {
		if found, err = ro.selectLocked(&s); err != nil {
			return nil, err
		}
	} else {
		for _, id := range present {
			found = append(found, ro.knownLocked(id))
		}
	}

	for _, w := range found {
		if !w.Excluded(s.Target.Except) {
			ids = append(ids, w.ID)
		}
	}
	return ids, nil
}
