package home

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/membership/wake"
)

// An agent that is stopping adds a second line to the lock file of its state directory, with the time by which it expects
// to be gone. The lock file already has its block on disk, so this also works when the disk is full.

const leavingPoll = 25 * time.Millisecond

// MarkLeaving announces that the agent will release its state directory within d. If that fails, nobody waits for it.
func (h *Home) MarkLeaving(d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.state != nil {
		line := fmt.Sprintf("leaving %d %d\n", os.Getpid(), time.Now().Add(d).UnixMilli())
		h.state.f.WriteAt([]byte(line), int64(len(holderLine())))
	}
}

// Holder is the process that has locked a state directory.
type Holder struct {
	Pid int
	// LeavesBy is the latest time at which the process expects to release the directory. It is zero
	// unless the process is stopping.
	LeavesBy time.Time
}

// HolderOf returns the process on this host that uses a state directory. ok is false if there is none.
// The error is fs.ErrPermission for the directory of another user.
func HolderOf(stateDir string) (h Holder, ok bool, err error) {
	path := filepath.Join(stateDir, "lock")
	if isLocked, err := locked(path); err != nil || !isLocked {
		return h, false, err
	}

	content, err := os.ReadFile(path)
	if err != nil {
		return h, false, fmt.Errorf("read the lock: %w", err)
	}

	var scope string
	var leavingPid int
	var deadline int64
	fmt.Sscanf(string(content), "%d %s\nleaving %d %d", &h.Pid, &scope, &leavingPid, &deadline) // the second line is optional
	if leavingPid == h.Pid && deadline > 0 {                                                    // the line may be left over from a previous holder
		h.LeavesBy = time.UnixMilli(deadline)
	}
	return h, scope == pidScope(), nil
}

// AwaitLeaving waits for an agent that is shutting down to release stateDir. If stateDir is empty,
// it does so for all of the user's numbered state directories. Without this wait, a restarted agent
// would find its directory in use, and start as a different node. onWait is called with the ID of
// each process that it waits for.
func (e *Env) AwaitLeaving(ctx context.Context, stateDir string, onWait func(pid int)) {
	dirs := []string{stateDir}
	if stateDir == "" {
		dirs = e.StateDirs()
	}

	for _, dir := range dirs {
		for first := true; ; first = false {
			h, isHeld, _ := HolderOf(dir) // Claim reports a directory that it cannot use
			if !isHeld || !time.Now().Before(h.LeavesBy) {
				break
			}

			if first {
				onWait(h.Pid)
			}
			if !wake.Wait(ctx, time.After(leavingPoll)) {
				return
			}
		}
	}
}

// HasEnded reports whether a process on this host no longer exists. On Windows, it always returns
// false.
func HasEnded(pid int) bool { return gone(pid) }
