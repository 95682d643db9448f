// Package helper re-executes the running binary as a helper process.
//
// Some work needs a process other than the agent, such as evaluating JavaScript that may have to be
// killed, or killing tasks after the agent has died. Using the same binary for this avoids the need
// for a second one.
//
// Package agent calls Serve during initialization. In a process that Command has started, Serve
// does the helper's work and exits, so main never runs there. A program enables helpers by calling
// agent.RunHelper in main, which calls Offer. Without that call, Command fails.
//
// Tests that need helpers call Serve and Offer at the start of TestMain.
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

// known is the set of helpers that was passed to Offer. It is nil before that call.
var known atomic.Pointer[map[string]func() int]

// Serve checks whether Command started this process. If so, it runs the requested helper and exits
// with the helper's status. Otherwise it returns at once.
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

// Command returns the command that starts the named helper. Its environment is empty, so that the
// helper cannot reveal the agent's, but the caller may add variables. Command returns
// ErrUnavailable unless the helper was passed to Offer.
func Command(name string) (*exec.Cmd, error) {
	helpers := known.Load()
	if helpers == nil || (*helpers)[name] == nil {
		return nil, ErrUnavailable
	}

	// /proc/self/exe works even if the binary has been replaced since this process started.
	cmd := &exec.Cmd{
		Path: "/proc/self/exe",
		Args: []string{ownName, prefix + name},
		Env:  []string{},
	}
	if runtime.GOOS != "linux" {
		cmd.Path, cmd.Err = os.Executable()
	}
	return cmd, cmd.Err
}
