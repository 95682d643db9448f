//go:build linux

package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/scagent/scagent/agent/api"
)

// This file has what happens to a whole host, as to a laptop.

// Run runs a command of the program on the node's host, in the directory of the run, and returns its standard output.
func (n *Node) Run(ctx context.Context, args ...string) (string, error) {
	cmd := n.host.Command(append([]string{"env", "-C", n.c.cfg.Dir, n.c.cfg.Binary}, args...)...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := n.c.launcher.Start(cmd); err != nil {
		return "", err
	}

	stop := context.AfterFunc(ctx, func() { cmd.Process.Kill() })
	defer stop()
	if err := cmd.Wait(); err != nil {
		return stdout.String(), fmt.Errorf("scagent %s on %s: %w\n%s", strings.Join(args, " "), n.Name, err, &stderr)
	}
	return stdout.String(), nil
}

// setOffline drops all packets from and to the host, or delivers them again. Its link stays up.
func (n *Node) setOffline(offline bool) error {
	n.offline = offline

	var errs []error
	for _, other := range n.c.nodes {
		errs = append(errs, other.filter())
	}
	return errors.Join(errs...)
}

// sleep stops all processes of the host, and takes it offline, because its kernel would still answer. Unlike on a
// suspended machine, the monotonic clock goes on.
func (n *Node) sleep() error {
	if err := n.setOffline(true); err != nil {
		return err
	}

	n.asleep = true
	return n.signalAll(syscall.SIGSTOP)
}

// wake ends a sleep. The network comes last, as it does on a laptop.
func (n *Node) wake() error {
	if !n.asleep {
		return errNothing
	}

	n.asleep = false
	if err := n.signalAll(syscall.SIGCONT); err != nil {
		return err
	}
	if err := n.setOffline(false); err != nil {
		return err
	}
	return n.applyAvailability()
}

// signalAll sends a signal to all processes of the host, including those that start meanwhile.
func (n *Node) signalAll(s syscall.Signal) error {
	var signalled []int
	for {
		pids, err := n.host.Processes()
		pids = slices.DeleteFunc(pids, func(pid int) bool { return slices.Contains(signalled, pid) })
		if err != nil || len(pids) == 0 {
			return err
		}

		for _, pid := range pids {
			syscall.Kill(pid, s) // an error means that it has ended
		}
		signalled = append(signalled, pids...)
	}
}

func (n *Node) takeBack() error {
	n.takenBack = true
	return n.applyAvailability()
}

func (n *Node) lend() error {
	n.takenBack = false
	return n.applyAvailability()
}

// applyAvailability tells the agent whether its host is taken back. A sleeping agent is told when it wakes.
func (n *Node) applyAvailability() error {
	if n.asleep || n.cfg.Role == "master" {
		return nil
	}

	cl, err := n.Client()
	if err != nil {
		return err
	}
	defer cl.Close()

	ctx, cancel := context.WithTimeout(context.Background(), stopPatience)
	defer cancel()
	available := !n.takenBack
	_, err = cl.ChangeAvailability(ctx, api.AvailableRequest{Available: &available, Now: n.takenBack})
	return err
}
