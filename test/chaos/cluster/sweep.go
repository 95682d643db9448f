//go:build linux

package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/test/check/histories"
)

// goneWithin is how long the agent's helper may run after the agent has stopped.
const goneWithin = 10 * time.Second

// Stop stops all agents and waits for them. Then it searches for processes, cgroups and work
// directories that they left, and records them. The error names the agents that did not stop
// properly.
func (c *Cluster) Stop() error {
	errs := make([]error, len(c.nodes))
	var wg sync.WaitGroup
	for i, n := range c.nodes {
		wg.Go(func() { errs[i] = n.stop() })
	}
	wg.Wait()
	for _, pid := range c.processes() {
		c.leftover("process", "", pid)
	}
	for _, dir := range c.cgroup.Below() {
		c.leftover("cgroup", "", dir)
	}
	for _, n := range c.nodes {
		dirs, err := os.ReadDir(n.host.Path(n.state + "/work"))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		for _, d := range dirs {
			c.leftover("work directory", n.id, d.Name())
		}
		c.history.Add(history.Event{Name: histories.Swept, Peer: n.id})
	}
	return errors.Join(errs...)
}

func (c *Cluster) leftover(what history.What, node, name string) {
	c.history.Add(history.Event{Name: histories.Leftover, What: what, Peer: node, Why: name})
}

// processes returns the processes that still run programs from the cluster's directory: agents,
// their helpers and tasks. It first gives them time to end.
func (c *Cluster) processes() (left []string) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(goneWithin); ; <-tick.C {
		left = nil
		procs, _ := filepath.Glob("/proc/[0-9]*/cmdline")
		for _, p := range procs {
			pid := filepath.Base(filepath.Dir(p))
			exe, _ := os.Readlink("/proc/" + pid + "/exe")
			line, _ := os.ReadFile(p) // an error means that it has ended
			if strings.HasPrefix(exe, c.cfg.Dir+"/") || strings.Contains(string(line), c.cfg.Dir) && pid != strconv.Itoa(os.Getpid()) {
				left = append(left, pid+" "+strings.ReplaceAll(string(line), "\x00", " "))
			}
		}
		if len(left) == 0 || time.Now().After(deadline) {
			return left
		}
	}
}
