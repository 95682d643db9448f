// Package fitness checks whether this machine can run tasks at all. An agent that is unfit announces that it is
// unavailable, so that tasks do not fail here one after the other. It is no part of the stable API.
package fitness

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"

	"github.com/shirou/gopsutil/v4/disk"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/errno"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// Why a machine is unfit. The API shows these words, and scripts use them: append only.
const (
	Fit         = ""
	DiskFull    = "disk-full"    // the disk of the work directories is full
	InodesFull  = "inodes-full"  // the same disk has no free inodes
	NoExec      = "noexec"       // only of older agents: no program in a work directory can be executed
	NotWritable = "not-writable" // no work directory can be made
	NoProcesses = "no-processes" // no program can be started
	NoLimits    = "no-limits"    // no program can be started with the limits of the policy
)

// Why a guest accepts no tasks for now, although its machine is fit. The API shows these words too.
const (
	OnBattery = "on-battery"
	HostBusy  = "host-busy" // other programs use more than half of the processors
)

// IsPause reports whether a reason is that of a guest, and thus no fault.
func IsPause(reason string) bool { return reason == OnBattery || reason == HostBusy }

// A fit machine has more free bytes and inodes than these. On a small disk, more than one part in
// minPart of the disk is enough.
const (
	minBytes  = 16 << 20
	minInodes = 256
	minPart   = 100
)

// Room checks the disk of the work directories. It returns DiskFull, InodesFull or Fit. It is
// cheap. was is the last result: if that was not Fit, twice as much space must be free.
func Room(c *workdir.Config, was string) string {
	u, err := disk.Usage(c.Root)
	if err != nil {
		return Fit // Try finds the reason
	}

	bytes := min(minBytes, u.Total/minPart)
	inodes := min(minInodes, u.InodesTotal/minPart)
	if was != Fit {
		bytes, inodes = 2*bytes, 2*inodes
	}

	switch {
	case u.Free <= bytes && u.Total > 0:
		return DiskFull
	case u.InodesFree <= inodes && u.InodesTotal > 0:
		return InodesFull
	}
	return Fit
}

// Try makes a work directory with a file in it, and runs a program that does nothing, in the same
// way as tasks run. It returns why that fails, or Fit.
func Try(ctx context.Context, c *workdir.Config) string {
	dir, err := os.MkdirTemp(c.Root, "fit-")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "file"), make([]byte, 4096), 0o600)
		os.RemoveAll(dir)
	}
	switch {
	case errno.DiskFull(err):
		return DiskFull
	case err != nil:
		return NotWritable
	}

	spec := process.Spec{
		Argv:   []string{"/bin/sh", "-c", ":"},
		Dir:    c.Root,
		Nets:   c.Nets,
		User:   c.User,
		Limits: c.Limits,
	}
	if runtime.GOOS == "windows" {
		spec.Argv = []string{"cmd", "/C", "rem"}
	}
	_, err = process.Run(ctx, &spec)

	var start *process.Error
	machineFault := errors.As(err, &start) && (start.Code == tasks.Internal || start.Code == tasks.Busy)
	if ctx.Err() != nil || !machineFault {
		return Fit // also if there is no shell, since tasks may run other programs
	}

	// A second try without the limits shows whether they are the cause.
	if c.Limits != (process.Limits{}) {
		spec.Limits = process.Limits{}
		if _, err = process.Run(ctx, &spec); err == nil {
			return NoLimits
		}
	}
	return NoProcesses
}
