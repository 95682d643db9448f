// Package helper starts the running program again, as a helper process. It is no part of the stable API.
//
// Some work needs a process other than the agent: evaluating JavaScript that may have to be
// killed, and killing tasks when the agent has died. The program itself does this work, so that
// no second binary is needed.
//
// The package agent calls Serve when it is initialized. In a process that Command has started,
// Serve does the helper's work and exits, so that main does not run there. Programs call
// agent.RunHelper in main, which calls Offer. Without that call Command fails, and the program
// has no helpers.
//
// Tests that need helpers call Serve and Offer first in TestMain.
package helper

import (
	"errors"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
)

// A helper process has two arguments. The first is ownName, in place of the program's path. The
// second is prefix followed by the helper's name.
const (
	ownName = "scagent"
	prefix  = "__"
)

// ErrUnavailable says that the program cannot start helper processes.
var ErrUnavailable = errors.New("this program can't start helper processes; hint: call agent.RunHelper first thing in main")

// known has the helpers that Offer was called with; nil: none.
var known atomic.Pointer[map[string]func() int]

// Serve runs a helper and exits with the status that it returns, if Command has started this
// process. Otherwise it returns at once.
func Serve(helpers map[string]func() int) {
	if os.Args[0] != ownName || len(os.Args) != 2 {
		return
	}

	if name, ok := strings.CutPrefix(os.Args[1], prefix); ok && helpers[name] != nil {
		Offer(helpers)
		os.Exit(helpers[name]())
	}
}

// Offer allows Command to start helpers. The program must call Serve with the same helpers.
//
// Offer also keeps child processes from inheriting the files that this process was started with.
// They inherit only the standard three, and the files that are passed to them explicitly, as with
// exec.Cmd.ExtraFiles.
func Offer(helpers map[string]func() int) {
	withholdFiles()
	known.Store(&helpers)
}

// Command returns the command that starts a helper. Its environment is empty, so that the helper
// cannot reveal the agent's. The caller may add variables. Without helpers, the error is
// ErrUnavailable.
func Command(name string) (*exec.Cmd, error) {
	helpers := known.Load()
	if helpers == nil || (*helpers)[name] == nil {
		return nil, ErrUnavailable
	}

	cmd := &exec.Cmd{
		Path: "/proc/self/exe",
		Args: []string{ownName, prefix + name},
		Env:  []string{},
	} // also if the file was replaced
	if runtime.GOOS != "linux" {
		cmd.Path, cmd.Err = os.Executable()
	}
	return cmd, cmd.Err
}
