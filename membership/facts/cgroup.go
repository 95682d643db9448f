package facts

import (
	"cmp"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// limits are the resource limits of this process's cgroup and those above it; 0 means no limit. They are zero on
// systems without cgroups.
type limits struct {
	cpus   float64
	memory uint64 // bytes
}

// readLimits reads the limits from the file system at root, which is / except in tests.
func readLimits(root string) (l limits) {
	for line := range strings.Lines(read(root, "proc/self/cgroup")) {
		// ID:CONTROLLERS:PATH; cgroup v2 has no controllers here.
		f := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(f) < 3 {
			continue
		}
		controllers := strings.Split(f[1], ",")
		v2 := f[1] == ""
		if v2 || slices.Contains(controllers, "cpu") {
			eachCgroup(root, "cpu", f[2], v2, func(dir string) { l.cpus = lower(l.cpus, cpusOf(root, dir)) })
		}
		if v2 || slices.Contains(controllers, "memory") {
			eachCgroup(root, "memory", f[2], v2, func(dir string) { l.memory = lower(l.memory, memoryOf(root, dir)) })
		}
	}
	return l
}

// lower returns the lower of two limits; 0 means no limit.
func lower[T int | uint64 | float64](a, b T) T {
	return cmp.Or(min(a, b), max(a, b))
}

// eachCgroup calls f with the directory of a cgroup and of each of its visible ancestors.
func eachCgroup(root, controller, path string, v2 bool, f func(dir string)) {
	for line := range strings.Lines(read(root, "proc/self/mountinfo")) {
		front, back, _ := strings.Cut(strings.TrimSpace(line), " - ")
		at, fs := strings.Fields(front), strings.Fields(back)
		if len(at) < 5 || len(fs) < 3 || v2 != (fs[0] == "cgroup2") || !v2 && (fs[0] != "cgroup" || !slices.Contains(strings.Split(fs[2], ","), controller)) {
			continue
		}
		below, err := filepath.Rel(at[3], path)
		if err != nil || !filepath.IsLocal(below) {
			below = "." // only this process's cgroup is mounted
		}
		for ; ; below = filepath.Dir(below) {
			f(filepath.Join(at[4], below))
			if below == "." {
				return
			}
		}
	}
}

func cpusOf(root, dir string) float64 {
	quota, period, _ := strings.Cut(read(root, dir+"/cpu.max"), " ")
	if quota == "" {
		quota, period = read(root, dir+"/cpu.cfs_quota_us"), read(root, dir+"/cpu.cfs_period_us")
	}
	q, err := strconv.ParseFloat(quota, 64) // fails for "max"
	p, err2 := strconv.ParseFloat(period, 64)
	if err != nil || err2 != nil || q <= 0 || p <= 0 {
		return 0
	}
	return q / p
}

func memoryOf(root, dir string) uint64 {
	text := cmp.Or(read(root, dir+"/memory.max"), read(root, dir+"/memory.limit_in_bytes"))
	n, _ := strconv.ParseUint(text, 10, 64) // fails for "max"
	return n
}

func read(root, path string) string {
	b, _ := os.ReadFile(filepath.Join(root, path)) // a missing file means no limit
	return strings.TrimSpace(string(b))
}

// wholeCPUs returns the CPU limit rounded up.
func (l *limits) wholeCPUs() int { return int(math.Ceil(l.cpus)) }
