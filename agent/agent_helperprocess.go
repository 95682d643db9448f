package agent

import (
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/lazyfs"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/exec/supervisor"
)

// helpers maps the name of each helper process to its main function.
var helpers = map[string]func() int{
	scriptsHelper:       scriptsMain,
	lazyfs.Name:         lazyfs.Main,
	process.LimitedName: process.LimitedMain,
	rootfs.Name:         rootfs.Main,
	sandbox.Name:        process.SandboxMain,
	supervisor.Name:     supervisor.Main,
}

// A helper is a second process of this program. It does its work in this init function, so that the
// program's own main doesn't run a second time.
func init() { helper.Serve(helpers) }

// RunHelper allows the agents in this program to start helper processes. Call it once before Start,
// preferably at the top of main, if the program runs commands or JavaScript as a worker. A helper
// is a second process of the same binary, in which packages are initialized but main never runs.
//
// An agent also works without helpers, but with limitations. For example, it can't run tasks in
// images or sandboxes, more of its tasks' processes survive if the program is killed, and
// JavaScript runs inside the program with no memory limit.
//
// After the call, child processes no longer inherit the open files that the program was started
// with, apart from standard input, output and error.
func RunHelper() { helper.Offer(helpers) }
