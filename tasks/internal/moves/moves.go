// Package moves checks the transitions of a state machine against a table of allowed ones.
package moves

import (
	"fmt"
	"strconv"
	"sync/atomic"
)

// maxPhases is the number of phases that a machine may have.
const maxPhases = 16

// Phase is an enum with values below maxPhases.
type Phase interface {
	~uint8
	fmt.Stringer
}

// Table lists the allowed transitions of a state machine, and remembers which of them this process
// has used. It is safe for concurrent use.
type Table[P Phase] struct {
	subject string
	allowed [maxPhases][maxPhases]bool
	used    [maxPhases][maxPhases]atomic.Bool
}

// New returns a Table in which next maps each phase to the phases that may follow it. subject
// describes the state machine in messages.
func New[P Phase](subject string, next map[P][]P) *Table[P] {
	t := &Table[P]{subject: subject}
	for from, all := range next {
		for _, to := range all {
			t.allowed[from][to] = true
		}
	}
	return t
}

// Use records a transition. It returns an error if the table doesn't allow the transition.
func (t *Table[P]) Use(from, to P) error {
	if t.used[from][to].Load() {
		return nil
	}
	return t.useFirst(from, to)
}

func (t *Table[P]) useFirst(from, to P) error {
	if !t.allowed[from][to] {
		return fmt.Errorf("the table has no transition of %s", t.describe(from, to))
	}

	t.used[from][to].Store(true)
	return nil
}

// Unused describes the transitions for which Use was never called.
func (t *Table[P]) Unused() (list []string) {
	for from := range P(maxPhases) {
		for to := range P(maxPhases) {
			if t.allowed[from][to] && !t.used[from][to].Load() {
				list = append(list, t.describe(from, to))
			}
		}
	}
	return list
}

func (t *Table[P]) describe(from, to P) string {
	return fmt.Sprintf("%s from %v to %v", t.subject, from, to)
}

// Name returns the name of a phase, or its number if names is too short.
func Name[P ~uint8](p P, names ...string) string {
	if int(p) >= len(names) {
		return strconv.Itoa(int(p))
	}
	return names[p]
}
