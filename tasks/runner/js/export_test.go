package js

import "github.com/scagent/scagent/tasks/exec/children"

// NewInProcess returns a Runner that evaluates scripts in this process.
func NewInProcess() *Runner { return &Runner{} }

// NewInChild returns a Runner with a pool of its own.
func NewInChild(cfg Config) *Runner {
	cfg.Pool = children.New()
	return New(cfg)
}

// Close closes the pool of NewInChild.
func (r *Runner) Close() {
	if r.children != nil {
		r.children.Close()
	}
}
