//go:build !scagent_small

package agent

import "github.com/scagent/scagent/tasks/runner/js"

// small is true in a build with the tag scagent_small, which leaves out JavaScript and metrics.
const small = false

const scriptsHelper = js.Helper

var scriptsMain = js.Child
