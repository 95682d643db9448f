package process

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	leastWeight = "1"
	// lowWeight is the largest CPU weight that leaves nine tenths to a cgroup with the default of 100.
	lowWeight = 11
)

// lowerWeights gives the tasks the least weight for processor and disk, as far as the agent's cgroup has these controllers.
func (c *cgroups) lowerWeights() {
	if c == nil {
		return
	}

	// With a process in it, the controller cpu would make base a threaded cgroup, and those of the tasks unusable.
	base := filepath.Dir(c.dir)
	if procs, err := os.ReadFile(base + "/cgroup.procs"); err == nil && len(procs) == 0 {
		os.WriteFile(base+"/cgroup.subtree_control", []byte("+cpu"), 0) // an error: it lacks the controller
		os.WriteFile(base+"/cgroup.subtree_control", []byte("+io"), 0)
	}

	for _, name := range []string{"cpu.weight", "io.weight", "io.bfq.weight"} {
		os.WriteFile(c.dir+"/"+name, []byte(leastWeight), 0) // an error: it lacks the controller
	}
}

// cpuWeights returns the CPU weights of a cgroup and of those above it. If there is any, autogroups have no effect in the cgroup.
func cpuWeights(dir string) (weights []int) {
	for ; isCgroup(dir); dir = filepath.Dir(dir) {
		b, _ := os.ReadFile(dir + "/cpu.weight")
		if weight, err := strconv.Atoi(strings.TrimSpace(string(b))); err == nil {
			weights = append(weights, weight)
		}
	}
	return weights
}

func isCgroup(dir string) bool {
	_, err := os.Stat(dir + "/cgroup.procs")
	return err == nil && dir != "/"
}

// hasLowWeight reports whether one of the cgroups yields to the cgroups beside it.
func hasLowWeight(weights []int) bool { return slices.Min(weights) <= lowWeight }

// cpuTime returns the processor time of all programs that ran in the pool.
func (c *cgroups) cpuTime() time.Duration {
	b, _ := os.ReadFile(c.dir + "/cpu.stat") // each cgroup has it, also without the controller
	return parseCPUStat(string(b))
}

// parseCPUStat returns the processor time in the text of cpu.stat, or 0.
func parseCPUStat(stat string) time.Duration {
	for line := range strings.Lines(stat) {
		if value, ok := strings.CutPrefix(line, "usage_usec "); ok {
			n, _ := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
			return time.Duration(n) * time.Microsecond
		}
	}
	return 0
}

// processes returns the processes in the cgroups of the pool.
func (c *cgroups) processes() (pids []int) {
	files, _ := filepath.Glob(c.dir + "/*/cgroup.procs")
	for _, file := range files {
		b, _ := os.ReadFile(file) // an error: it was removed
		pids = append(pids, parsePIDs(strings.Fields(string(b)))...)
	}
	return pids
}
