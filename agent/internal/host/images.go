package host

import (
	"errors"
	"runtime"
	"sync/atomic"
	"syscall"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/policy"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Mounts tracks whether this host can run images, based on the policy and a probe. Until the first probe, it assumes that a Linux host can.
type Mounts struct {
	policy  *policy.Policy
	dir     string        // where the probes mount
	user    *process.User // the user that tasks run as; nil for the agent's own
	machine bool          // false on a test network, where waiting for a process would stop the clock

	simulated bool // the test network runs snapshots

	noImages atomic.Pointer[sandbox.Unavailable] // why the host can't run images; nil if it can
}

// NewMounts returns the Mounts of a host. dir is a directory in the state directory.
func NewMounts(cfg *Config, dir string) *Mounts {
	m := &Mounts{policy: cfg.Policy, dir: dir, user: cfg.User, machine: cfg.Network == port.Machine}
	m.simulated = readsSnapshots(cfg.Network)
	m.noImages.Store(m.evidentLack())
	return m
}

// evidentLack returns the reason why this host can't run images, if one is known without probing.
// Otherwise it returns nil.
func (m *Mounts) evidentLack() *sandbox.Unavailable {
	_, err := helper.Command(rootfs.Name)
	runsPrograms := m.policy.Allows(tasks.Command) || m.policy.Allows(tasks.File) || m.policy.Allows(tasks.Git)

	switch {
	case m.policy.Images == policy.RefuseImages:
		return &sandbox.Unavailable{Reason: "its policy refuses images", Remedy: `to allow them, remove "images" from the -policy file`}
	case !runsPrograms:
		return &sandbox.Unavailable{Reason: "its policy allows no programs", Remedy: "to allow them, add \"command\" to -allow"}
	case runtime.GOOS != "linux":
		return sandbox.ProbeImage(m.dir, nil) // outside Linux, this only returns the reason
	case m.simulated:
		return nil
	case err != nil:
		return &sandbox.Unavailable{Reason: "this program has no helper processes", Remedy: "call agent.RunHelper at the start of main"}
	case !m.machine:
		return &sandbox.Unavailable{Reason: "it is on a test network"}
	}
	return nil
}

// ProbeImages tries to start a process in an image, and stores the result. It returns false if the
// probe should be repeated later, because the host was short of disk space, memory or processes.
func (m *Mounts) ProbeImages() (final bool) {
	if m.evidentLack() != nil || m.simulated {
		return true
	}

	lack := sandbox.ProbeImage(m.dir, rootfs.Owner(m.user).InBox())
	m.noImages.Store(lack)
	if lack == nil {
		return true
	}

	isFull := errors.Is(lack, syscall.ENOSPC) || errors.Is(lack, syscall.EDQUOT)
	return !isFull && !process.Exhausted(lack)
}

// NoImages returns why this host can't run images, or nil if it can.
func (m *Mounts) NoImages() *sandbox.Unavailable { return m.noImages.Load() }

// ProbeOverlays tries to mount an overlay, and returns why that fails, or nil.
func (m *Mounts) ProbeOverlays() *sandbox.Unavailable {
	return sandbox.ProbeOverlay(m.dir, m.user.InBox())
}

// ProbeProjects tries to mount a project, and returns why that fails, or nil.
func (m *Mounts) ProbeProjects() *sandbox.Unavailable {
	return sandbox.ProbeProject(m.dir, m.user.InBox(), sandbox.Project{})
}

// Describe sets the fields about images in d, the document that the node publishes to the pool.
func (m *Mounts) Describe(d *membership.Document) {
	d.OnlyImages = m.policy.Images == policy.RequireImages
	d.Images = tasks.Platform
	d.NoImages = ""

	if lack := m.NoImages(); lack != nil {
		d.Images = ""
		d.NoImages = phrase.Line(lack.Reason)
	}
}

// Check returns an error if the policy refuses t, or if t has an image and this host can't run
// images. It doesn't block.
func (m *Mounts) Check(t *tasks.Task) error {
	if err := m.policy.Check(t); err != nil {
		return err
	}

	if lack := m.NoImages(); lack != nil && t.Image != nil {
		return &policy.Refusal{Code: policy.ImageNotAllowed, Text: "this worker can't run images: " + lack.Error()}
	}
	return nil
}
