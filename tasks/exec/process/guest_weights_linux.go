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
	// lowWeight is the largest CPU weight that still leaves 90% of the processor to a competing
	// cgroup with the default weight of 100.
	lowWeight = 11
)

// lowerWeights gives the tasks the least weight for processor and disk, as far as the agent's cgroup has these controllers.
func (c *cgroups) lowerWeights() {
	if c == nil {
		return
	}

	// Enable the controllers only if base has no processes. Otherwise the cpu controller would turn
	// base into a threaded cgroup, which makes the tasks' cgroups unusable.
	base := filepath.Dir(c.dir)
	if procs, err := os.ReadFile(base + "/cgroup.procs"); err == nil && len(procs) == 0 {
		os.WriteFile(base+"/cgroup.subtree_control", []byte("+cpu"), 0) // fails if the controller is missing
		os.WriteFile(base+"/cgroup.subtree_control", []byte("+io"), 0)
	}

	for _, name := range []string{"cpu.weight", "io.weight", "io.bfq.weight"} {
		os.WriteFile(c.dir+"/"+name, []byte(leastWeight), 0) // fails if the controller is missing
	}
}

// cpuWeights returns the CPU weights of a cgroup and its ancestors. If it finds any, autogroups
// have no effect in that cgroup.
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

// hasLowWeight reports whether any of the weights is low enough to make its cgroup yield to its
// siblings.
func hasLowWeight(weights []int) bool { return slices.Min(weights) <= lowWeight }

// cpuTime returns the processor time of all programs that have run in these cgroups.
func (c *cgroups) cpuTime() time.Duration {
	b, _ := os.ReadFile(c.dir + "/cpu.stat") // exists even without the cpu controller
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
		b, _ := os.ReadFile(file) // fails if the cgroup was removed
		pids = append(pids, parsePIDs(strings.Fields(string(b)))...)
	}
	return pids
}
