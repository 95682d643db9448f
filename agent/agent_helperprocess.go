package agent

import (
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/lazyfs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/supervisor"
)

// helpers are the helper processes of an agent, by name.
var helpers = map[string]func() int{
	scriptsHelper:       scriptsMain,
	lazyfs.Name:         lazyfs.Main,
	process.LimitedName: process.LimitedMain,
	rootfs.Name:         rootfs.Main,
	sandbox.Name:        process.SandboxMain,
	supervisor.Name:     supervisor.Main,
}

// A helper is a second process of this program. It does its work here, before main, because
// the work of the program itself must not be repeated.
func init() { helper.Serve(helpers) }

// RunHelper lets the agents of this program start helper processes. Call it once before
// Start, best first thing in main. A helper is a second process of the same program. Its
// main never runs, but its packages are initialized.
//
// Without the call an agent works too, with two limits: if the program is killed, more
// processes of its tasks survive; and JavaScript runs inside the program, where its memory
// is not limited. With the call, the children of the program do not inherit files that it
// was started with, except the standard three.
func RunHelper() { helper.Offer(helpers) }
