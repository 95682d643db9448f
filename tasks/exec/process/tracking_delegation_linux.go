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
	// agentCgroup has the agent itself, where the memory of its tasks is controlled.
	agentCgroup = "agent"
	// managerTimeout bounds a question to the service manager.
	managerTimeout = 30 * time.Second
)

// controlMemory makes the kernel account the memory of each task, so that the kernel and systemd-oomd
// kill the task that uses too much, and not the agent with all its tasks. The error says why that is impossible.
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

// moveAgentBelow empties base, if systemd has delegated it and no other process is there.
func moveAgentBelow(base string) error {
	self := strconv.Itoa(os.Getpid())
	if procs, _ := os.ReadFile(base + "/cgroup.procs"); string(procs) != self+"\n" {
		return errors.New("the agent shares its cgroup with other processes")
	}
	if !hasDelegationMark(base) && !isDelegatedByUserManager(base) {
		return errors.New("the agent's cgroup is not delegated to it")
	}

	os.Mkdir(base+"/"+agentCgroup, 0o755) // an error: it exists, or the next line fails
	if err := os.WriteFile(base+"/"+agentCgroup+"/cgroup.procs", []byte(self), 0o644); err != nil {
		return fmt.Errorf("move the agent: %w", err)
	}
	return nil
}

// hasDelegationMark reports whether systemd has noted that it leaves a cgroup and those below it to the processes in it.
func hasDelegationMark(dir string) bool {
	var value [1]byte
	return slices.ContainsFunc([]string{"trusted.delegate", "user.delegate"}, func(name string) bool {
		n, err := unix.Getxattr(dir, name, value[:])
		return err == nil && string(value[:n]) == "1"
	})
}

// isDelegatedByUserManager asks the service manager of this user about the unit of a cgroup. Some versions of that
// manager mark no cgroup. The owner of the cgroup tells nothing, because the user owns those of all units.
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
