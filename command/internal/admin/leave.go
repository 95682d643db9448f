package admin

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// LeaveCommand is "scagent leave".
var LeaveCommand = cmdutil.WithAgent(cmdutil.OnlyCommon(cmdflag.NoOperands), runLeave)

const (
	// defaultLeaveWait bounds the wait for an agent that announces no deadline, such as an older or an embedded one.
	defaultLeaveWait = 30 * time.Second
	leavePoll        = 25 * time.Millisecond
)

// runLeave makes the agent leave the pool, and waits until another agent could start in its place.
func runLeave(ctx context.Context, e *cmdutil.Env, cl *client.Client, _ *cmdutil.Common, _ []string) (int, error) {
	info, err := cl.Info(ctx)
	if err != nil {
		return 0, err
	}

	// The agent waits for its own tasks and hooks, so they cannot wait for it. Nor can any process
	// in its container, because the kernel kills them all when process 1 exits.
	canWait := !runsInside(e, &info) && !isOurInit(&info)

	if err := cl.Leave(ctx); err != nil {
		return 0, err
	}
	if canWait && !awaitRelease(&info) {
		e.Warn("the agent has left the pool, but its process %d is still running; hint: wait for it to exit before you start another agent", info.Pid)
	}
	return cmdutil.ExitOK, nil
}

// awaitRelease waits for the agent's process to release its state directory, and reports whether it
// did so before the deadline.
func awaitRelease(info *api.Info) bool {
	for deadline := time.Now().Add(defaultLeaveWait); time.Now().Before(deadline); time.Sleep(leavePoll) {
		holder, isHeld, err := home.HolderOf(info.StateDir)
		switch {
		case errors.Is(err, fs.ErrPermission): // the agent belongs to another user, in a shared group
			if home.HasEnded(info.Pid) {
				return true
			}
		case !isHeld || holder.Pid != info.Pid:
			return true
		case !holder.LeavesBy.IsZero():
			deadline = holder.LeavesBy
		}
	}
	return false
}

// runsInside reports whether this command runs in a task or hook of an agent.
func runsInside(e *cmdutil.Env, info *api.Info) bool {
	isTask := e.Getenv("SCAGENT_TASK_ID") != "" && e.Getenv("SCAGENT_NODE") == info.Name
	isHook := strings.HasPrefix(e.Getenv("SCAGENT_HOOK_RUN"), info.StateDir+string(os.PathSeparator))
	return isTask || isHook || descendsFrom(info.Pid)
}

// isOurInit reports whether the agent is process 1 of this command's PID namespace. The pid alone
// doesn't tell, because the agent also reports 1 to clients outside its container.
func isOurInit(info *api.Info) bool {
	if info.Pid != 1 {
		return false
	}

	holder, isHeld, err := home.HolderOf(info.StateDir) // ignores a holder in another namespace
	if errors.Is(err, fs.ErrPermission) {
		// We can't read another user's lock, but we can see whether process 1 runs the same program.
		theirs, _ := os.ReadFile("/proc/1/comm") // empty after an error
		ours, err := os.ReadFile("/proc/self/comm")
		return err == nil && string(theirs) == string(ours)
	}
	return isHeld && holder.Pid == 1
}

// descendsFrom reports whether pid is this process or, on Linux, one of its ancestors. Unlike the
// environment variables, this still works under sudo.
func descendsFrom(pid int) bool {
	for p := os.Getpid(); p > 0; p = parentOf(p) {
		if p == pid {
			return p > 1 || p == os.Getpid() // as a container's process 1, the agent also adopts unrelated processes
		}
	}
	return false
}

// parentOf returns the parent of a process, or 0 if it is not known.
func parentOf(pid int) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // empty after an error
	_, rest, _ := strings.Cut(string(status), "\nPPid:")
	line, _, _ := strings.Cut(rest, "\n")
	parent, _ := strconv.Atoi(strings.TrimSpace(line))
	return parent
}
