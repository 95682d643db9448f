//go:build !linux

package workdir

import "github.com/scagent/scagent/tasks/exec/process"

// Spares are work directories that attempts use one after another. Only linux has them.
type Spares struct{}

type spare struct{ dir Dir }

// NewSpares returns nil.
func NewSpares(string, *process.User) *Spares { return nil }

func (s *Spares) lend() *Dir { return nil }

func (s *Spares) done() {}

func (sp *spare) giveBack() error { return nil }

func (sp *spare) unchanged() bool { return false }
