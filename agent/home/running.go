package home

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
)

// Running returns the agents of this user and of root on this host.
func Running() []Agent { return OSEnv().Running() }

// Running works like the package-level Running, but uses e instead of the process's environment.
func (e *Env) Running() []Agent { return slices.Collect(e.agents()) }

// Programs returns the agents of this user and of root that are embedded in programs, run in this
// network namespace, and serve an API. It doesn't check that this user may open their sockets.
func (e *Env) Programs() (programs []Agent) {
	ns, err := e.NetNS()
	if err != nil {
		return nil
	}

	for a := range e.agents() {
		if a.NetNS == ns && a.isProgram() && a.Addr() != "" {
			programs = append(programs, a)
		}
	}
	return programs
}

// isProgram reports whether the agent is embedded in a user's program.
func (a *Agent) isProgram() bool {
	return a.Up && a.Program != "" && a.Program != Command
}

// Addr returns the address of the agent's API as a value of -addr, or "" if it serves none.
func (a *Agent) Addr() string {
	if _, err := os.Lstat(a.Socket); err != nil {
		return a.HTTP
	}
	return "unix://" + a.Socket
}

// SecretPath returns Announcement.SecretFile as an absolute path, or "" if that is empty. The file
// may not exist yet. isKnown is false if the agent announced a relative path that can't be resolved,
// which is always so outside Linux.
func (a *Agent) SecretPath() (path string, isKnown bool) {
	if a.SecretFile == "" || filepath.IsAbs(a.SecretFile) {
		return a.SecretFile, true
	}
	if runtime.GOOS != "linux" {
		return "", false
	}

	dir, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", a.Pid))
	return filepath.Join(dir, a.SecretFile), err == nil
}
