package process

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// agentCgroup is the name of the child cgroup into which the agent moves itself, so that memory
	// control can be enabled for its tasks.
	agentCgroup = "agent"
	// managerTimeout is how long to wait for an answer from systemctl.
	managerTimeout = 30 * time.Second
)

// controlMemory enables memory accounting for each task's cgroup. When memory is short, the kernel
// and systemd-oomd then kill one task with all its processes, rather than the agent with all its
// tasks. If systemd has delegated the agent's cgroup, the agent may move to a child cgroup for
// this. The error says why memory cannot be controlled.
func controlMemory(base, dir string) error {
	if controllers, _ := os.ReadFile(base + "/cgroup.controllers"); !bytes.Contains(controllers, []byte("memory")) {
		return errors.New("the agent's cgroup lacks the cgroup v2 memory controller")
	}

	// The kernel controls no memory below a cgroup that has processes.
	if err := enableMemory(base); err != nil {
		if err := moveAgentBelow(base); err != nil {
			return err
		}
		if err := enableMemory(base); err != nil {
			return err
		}
	}
	return enableMemory(dir)
}

func enableMemory(dir string) error {
	return os.WriteFile(dir+"/cgroup.subtree_control", []byte("+memory"), 0o644)
}

// moveAgentBelow moves the agent from base into a child cgroup, which leaves base without
// processes. It does so only if systemd has delegated base, and the agent is the only process in
// it.
func moveAgentBelow(base string) error {
	self := strconv.Itoa(os.Getpid())
	if procs, _ := os.ReadFile(base + "/cgroup.procs"); string(procs) != self+"\n" {
		return errors.New("the agent shares its cgroup with other processes")
	}
	if !hasDelegationMark(base) && !isDelegatedByUserManager(base) {
		return errors.New("the agent's cgroup is not delegated to it")
	}

	os.Mkdir(base+"/"+agentCgroup, 0o755) // if this fails, it already exists or the next line fails too
	if err := os.WriteFile(base+"/"+agentCgroup+"/cgroup.procs", []byte(self), 0o644); err != nil {
		return fmt.Errorf("move the agent: %w", err)
	}
	return nil
}

// hasDelegationMark reports whether systemd has marked a cgroup as delegated, which means that the
// processes in it may manage it and its children.
func hasDelegationMark(dir string) bool {
	var value [1]byte
	return slices.ContainsFunc([]string{"trusted.delegate", "user.delegate"}, func(name string) bool {
		n, err := unix.Getxattr(dir, name, value[:])
		return err == nil && string(value[:n]) == "1"
	})
}

// isDelegatedByUserManager asks the user's systemd instance whether the unit of a cgroup has
// Delegate=yes. Some versions of the user manager don't mark delegated cgroups. The cgroup's owner
// is no clue, because the user owns the cgroups of all units.
func isDelegatedByUserManager(dir string) bool {
	if !strings.Contains(dir, fmt.Sprintf("/user@%d.service/", os.Getuid())) {
		return false
	}

	ctx, cancel := context.WithTimeout(context.Background(), managerTimeout)
	defer cancel()

	out, err := exec.CommandContext(ctx, "systemctl", "--user", "show", "--property=Delegate", "--", filepath.Base(dir)).Output()
	return err == nil && string(out) == "Delegate=yes\n"
}

// noMemoryControl returns why the cgroups do not control memory, or nil.
func (c *cgroups) noMemoryControl() error {
	if c == nil {
		return errors.New("the agent can't create v2 cgroups")
	}
	return c.noMemory
}
