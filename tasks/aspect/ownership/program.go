package ownership

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// SetProgram records the Go program that enqueues t, by the digest that its members announce.
func SetProgram(t *tasks.Task, digest string) {
	t.Notes = t.Notes.WithOrWithout(taskmeta.Program, digest)
}

// ProgramOf returns the digest that SetProgram has recorded, or "".
func ProgramOf(t *tasks.Task) string { return t.Notes[taskmeta.Program] }
