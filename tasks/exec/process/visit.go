package process

import (
	"context"
	"crypto/rand"
	"io"
	"runtime"
	"slices"
)

// Visit is an extra command that scagent exec runs beside a task's program, with that program's
// directory, environment, mounts, user and limits.
//
// A visit is started through Spec.Door, and is a separate Run. It has its own marks and brand, and
// a cgroup inside the program's, so its end kills only its own processes. Visits are killed when
// the program's main process exits, before Run looks for leftover processes.
type Visit struct {
	Argv []string // the command; if empty, a shell is started
	Env  []string // NAME=value entries, which override the program's

	// Stdin may be nil. A Read may still be blocked after the visit.
	Stdin          io.Reader
	Stdout, Stderr io.Writer // as in Spec

	Kill <-chan struct{} // closing it kills the visit at once

	Terminal *Terminal // as in Spec
}

// In returns the Spec that runs the visit beside the program that host describes.
func (v *Visit) In(host *Spec) *Spec {
	// The visit needs its own marks. With the program's marks, ending the visit would kill the
	// program.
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

// defaultShell returns the command for a visit that has no Argv: bash if it exists, otherwise sh,
// or cmd on Windows. The command itself looks for bash, because only a process inside the task's
// mounts can do that.
func defaultShell() []string {
	if runtime.GOOS == "windows" {
		return []string{"cmd"}
	}
	return Shell("command -v bash >/dev/null && exec bash; exec /bin/sh")
}

// openDoor opens s.Door, so that visits run beside the program of s until shut is called. cgroup is
// the path of the program's cgroup, or empty.
func (s *Spec) openDoor(cgroup string) (shut func()) {
	return s.Door.Open(func(ctx context.Context, v *Visit) (Exit, error) {
		visit := v.In(s)
		visit.Box = s.Box.Joined()
		visit.parentCgroup = cgroup
		return Run(ctx, visit)
	})
}
