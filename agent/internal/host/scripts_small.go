//go:build scagent_small

package host

import "github.com/scagent/scagent/tasks/worker"

// scripts returns nil, so that the program does not import the engine for JavaScript.
func (r *Runners) scripts() worker.Runner { return nil }
