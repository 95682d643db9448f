//go:build !scagent_small

package agent

import "github.com/scagent/scagent/tasks/runner/js"

// small says that the program was built with the tag scagent_small, and lacks JavaScript and metrics.
const small = false

const scriptsHelper = js.Helper

var scriptsMain = js.Child
