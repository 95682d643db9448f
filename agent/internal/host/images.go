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
)

// Mounts knows whether this host can run images, from the policy and from a probe. Before the first probe it
// assumes that a host with Linux can. So the start of an agent need not wait, and its document usually stays the same.
type Mounts struct {
	policy  *policy.Policy
	dir     string        // where the probes mount
	user    *process.User // of the tasks; nil: the agent's own
	machine bool          // false: a test network, where waiting for a process would stop the clock

	simulated bool // the test network runs snapshots

	noImages atomic.Pointer[sandbox.Unavailable] // nil: the host can run images
}

// NewMounts returns the Mounts of a host whose tasks run as user. dir is a directory in the state directory.
func NewMounts(cfg *Config, dir string, user *process.User) *Mounts {
	m := &Mounts{policy: cfg.Policy, dir: dir, user: user, machine: cfg.Network == port.Machine}
	m.simulated = readsSnapshots(cfg.Network)
	m.noImages.Store(m.evidentLack())
	return m
}

// evidentLack returns a reason against images that needs no probe, or nil.
func (m *Mounts) evidentLack() *sandbox.Unavailable {
	_, err := helper.Command(rootfs.Name)
	runsPrograms := m.policy.Allows(tasks.Command) || m.policy.Allows(tasks.File) || m.policy.Allows(tasks.Git)

	switch {
	case m.policy.Images == policy.RefuseImages:
		return &sandbox.Unavailable{Reason: "its policy refuses images", Remedy: `to allow them, remove "images" from the -policy file`}
	case !runsPrograms:
		return &sandbox.Unavailable{Reason: "its policy allows no programs", Remedy: "to allow them, add \"command\" to -allow"}
	case runtime.GOOS != "linux":
		return sandbox.ProbeImage(m.dir, nil) // it only names the reason there
	case m.simulated:
		return nil
	case err != nil:
		return &sandbox.Unavailable{Reason: "this program has no helper processes", Remedy: "call agent.RunHelper at the start of main"}
	case !m.machine:
		return &sandbox.Unavailable{Reason: "it is on a test network"}
	}
	return nil
}

// ProbeImages tries to start a process in an image, and stores the result. It reports whether the result is
// final. It is not while the host lacks disk space, memory or processes.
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

// NoImages returns why this host runs no images, or nil.
func (m *Mounts) NoImages() *sandbox.Unavailable { return m.noImages.Load() }

// ProbeOverlays tries to mount an overlay, and returns why that fails, or nil.
func (m *Mounts) ProbeOverlays() *sandbox.Unavailable {
	return sandbox.ProbeOverlay(m.dir, m.user.InBox())
}

// ProbeProjects tries to mount a project, and returns why that fails, or nil.
func (m *Mounts) ProbeProjects() *sandbox.Unavailable {
	return sandbox.ProbeProject(m.dir, m.user.InBox(), sandbox.Project{})
}

// Describe sets the fields of a document that concern images.
func (m *Mounts) Describe(d *membership.Document) {
	d.OnlyImages = m.policy.Images == policy.RequireImages
	d.Images = tasks.Platform
	d.NoImages = ""

	if lack := m.NoImages(); lack != nil {
		d.Images = ""
		d.NoImages = tasks.Line(lack.Reason)
	}
}

// Check is Policy.Check, and also refuses a task with an image that this host cannot run. It does not block.
func (m *Mounts) Check(t *tasks.Task) error {
	if err := m.policy.Check(t); err != nil {
		return err
	}

	if lack := m.NoImages(); lack != nil && t.Image != nil {
		return &policy.Refusal{Code: policy.ImageNotAllowed, Text: "this worker can't run images: " + lack.Error()}
	}
	return nil
}
