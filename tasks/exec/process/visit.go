package process

import (
	"context"
	"crypto/rand"
	"io"
	"runtime"
	"slices"
)

// Visit is a further command in the place of a program: with its directory, variables, mounts, user and limits.
type Visit struct {
	Argv []string // empty: a shell
	Env  []string // NAME=value; they replace those of the program

	// Stdin may be nil. A Read may still be blocked after the visit.
	Stdin          io.Reader
	Stdout, Stderr io.Writer // as in Spec

	Kill <-chan struct{} // closed: kill at once

	Terminal *Terminal // as in Spec
}

// In returns the spec of the visit, given that of the program.
func (v *Visit) In(host *Spec) *Spec {
	// The marks of the program would make the end of the visit kill the program.
	marks := []string{"SCAGENT_EXEC=" + rand.Text()}

	s := &Spec{
		Argv:        v.Argv,
		Env:         WithVariables(host.Env, slices.Concat(v.Env, marks)),
		Dir:         host.Dir,
		Box:         host.Box,
		Protection:  host.Protection,
		Stdin:       v.Stdin,
		Stdout:      v.Stdout,
		Stderr:      v.Stderr,
		Terminal:    v.Terminal,
		Marks:       marks,
		Kill:        v.Kill,
		Nets:        host.Nets,
		User:        host.User,
		Limits:      host.Limits,
		MemoryBytes: host.MemoryBytes,
	}

	s.Limits.Output = 0 // no node stores this output
	if len(s.Argv) == 0 {
		s.Argv = defaultShell()
	}
	return s
}

// defaultShell returns the command of a visit without one. Only a process in the task's mounts can look for bash.
func defaultShell() []string {
	if runtime.GOOS == "windows" {
		return []string{"cmd"}
	}
	return Shell("command -v bash >/dev/null && exec bash; exec /bin/sh")
}

// openDoor admits visits to the running program of s. cgroup is the path of its cgroup, or empty.
func (s *Spec) openDoor(cgroup string) (shut func()) {
	return s.Door.Open(func(ctx context.Context, v *Visit) (Exit, error) {
		visit := v.In(s)
		visit.Box = s.Box.Joined()
		visit.parentCgroup = cgroup
		return Run(ctx, visit)
	})
}
