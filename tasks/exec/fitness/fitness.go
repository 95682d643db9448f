// Package fitness checks whether this machine can run tasks at all. An agent that is unfit
// announces that it is unavailable, so that it doesn't fail one task after another.
package fitness

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"

	"github.com/shirou/gopsutil/v4/disk"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
)

// Reasons why a machine is unfit. The API reports these strings and scripts depend on them, so add
// new ones but never change them.
const (
	Fit         = ""
	DiskFull    = "disk-full"    // the disk of the work directories is full
	InodesFull  = "inodes-full"  // the same disk has no free inodes
	NoExec      = "noexec"       // programs in work directories can't be executed; no longer reported
	NotWritable = "not-writable" // no work directory can be made
	NoProcesses = "no-processes" // no program can be started
	NoLimits    = "no-limits"    // no program can be started with the limits of the policy
)

// Reasons why a guest worker accepts no tasks for the moment, although its machine is fit. The API
// reports these strings too.
const (
	OnBattery = "on-battery"
	HostBusy  = "host-busy" // other programs use more than half of the processors
)

// IsPause reports whether reason means that a guest worker has paused, rather than that the machine
// is faulty.
func IsPause(reason string) bool { return reason == OnBattery || reason == HostBusy }

// To be fit, a machine needs more than minBytes and minInodes free. On a small disk, it is enough
// that more than 1/minPart of the total is free.
const (
	minBytes  = 16 << 20
	minInodes = 256
	minPart   = 100
)

// Room checks the free space and inodes on the disk with the work directories, and returns
// DiskFull, InodesFull or Fit. It is cheap. was is the previous result: unless it was Fit, twice as
// much must be free.
func Room(c *workdir.Config, was string) string {
	u, err := disk.Usage(c.Root)
	if err != nil {
		return Fit // leave it to Try to find out what is wrong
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

// Try tests the machine by creating a work directory with a file in it, and by running a no-op
// program the way tasks are run. It returns Fit, or the reason for the failure.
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
