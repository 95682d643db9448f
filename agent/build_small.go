//go:build scagent_small

package agent

import "github.com/scagent/scagent/tasks/worker"

// These declarations replace those of build_full.go, so that the program does not import the engine for JavaScript.

const small, scriptsHelper = true, ""

var scriptsMain func() int

func (r *runners) scripts() worker.Runner { return nil }
