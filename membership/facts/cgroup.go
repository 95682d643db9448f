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

// limits are the resource limits of this process; 0 means no limit.
type limits struct {
	cpus   float64
	memory uint64 // bytes
}

// readLimits reads the limits of this process's cgroup and those above it. root is / except in tests.
func readLimits(root string) (l limits) {
	for line := range strings.Lines(read(root, "proc/self/cgroup")) {
		// ID:CONTROLLERS:PATH; cgroup v2 has no controllers here.
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) < 3 {
			continue
		}
		names, path := fields[1], fields[2]
		controllers := strings.Split(names, ",")
		v2 := names == ""

		if v2 || slices.Contains(controllers, "cpu") {
			eachCgroup(root, "cpu", path, v2, func(dir string) { l.cpus = lower(l.cpus, cpusOf(root, dir)) })
		}
		if v2 || slices.Contains(controllers, "memory") {
			eachCgroup(root, "memory", path, v2, func(dir string) { l.memory = lower(l.memory, memoryOf(root, dir)) })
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
		m, ok := parseMount(line)
		if !ok || !m.hasController(controller, v2) {
			continue
		}

		below, err := filepath.Rel(m.root, path)
		if err != nil || !filepath.IsLocal(below) {
			below = "." // only this process's cgroup is mounted
		}
		for ; ; below = filepath.Dir(below) {
			f(filepath.Join(m.point, below))
			if below == "." {
				return
			}
		}
	}
}

// mount is a line of /proc/self/mountinfo, see proc_pid_mountinfo(5).
type mount struct {
	root    string // the mounted directory of the file system
	point   string
	fsType  string
	options string // the file system's options
}

func parseMount(line string) (m mount, ok bool) {
	// ID PARENT DEVICE ROOT POINT ... - TYPE SOURCE OPTIONS
	front, back, _ := strings.Cut(strings.TrimSpace(line), " - ")
	at, fs := strings.Fields(front), strings.Fields(back)
	if len(at) < 5 || len(fs) < 3 {
		return mount{}, false
	}
	return mount{root: at[3], point: at[4], fsType: fs[0], options: fs[2]}, true
}

// hasController reports whether m is the hierarchy of a controller. cgroup v2 has one hierarchy for all.
func (m mount) hasController(controller string, v2 bool) bool {
	if v2 {
		return m.fsType == "cgroup2"
	}
	return m.fsType == "cgroup" && slices.Contains(strings.Split(m.options, ","), controller)
}

func cpusOf(root, dir string) float64 {
	quota, period, _ := strings.Cut(read(root, dir+"/cpu.max"), " ")
	if quota == "" {
		quota, period = read(root, dir+"/cpu.cfs_quota_us"), read(root, dir+"/cpu.cfs_period_us")
	}

	q, quotaErr := strconv.ParseFloat(quota, 64) // fails for "max"
	p, periodErr := strconv.ParseFloat(period, 64)
	if quotaErr != nil || periodErr != nil {
		return 0
	}
	if q <= 0 || p <= 0 {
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
