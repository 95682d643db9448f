package facts

import (
	"context"
	"os"
	"runtime"
	"strings"
	"unicode"

	"github.com/shirou/gopsutil/v4/host"
	"github.com/shirou/gopsutil/v4/mem"
)

// maxTextBytes bounds each string in Facts.
const maxTextBytes = 64

// Facts describe a machine.
type Facts struct {
	OS       string `json:"os"`                 // as in GOOS: linux, darwin, windows
	Arch     string `json:"arch"`               // as in GOARCH: amd64, arm64
	CPUs     int    `json:"cpus"`               // available to this process, at least 1; see CPUs
	Memory   uint64 `json:"memory,omitempty"`   // in bytes; the machine's, or the agent's cgroup or Slurm limit if that is lower
	Hostname string `json:"hostname,omitempty"` // from the kernel, at most 64 bytes
	Kernel   string `json:"kernel,omitempty"`   // release as printed by uname -r, at most 64 bytes

	Distribution string `json:"distribution,omitempty"` // such as debian
	Release      string `json:"release,omitempty"`      // the distribution's version, such as 12 or 24.04
	FreeDisk     uint64 `json:"free_disk,omitempty"`    // bytes free on the disk where tasks run; set by the agent

	// GPUModel and GPUMemory describe the offered GPU that has the least memory. The agent sets
	// them from a GPUReading.
	GPUModel  string `json:"gpu_model,omitempty"`  // such as NVIDIA GeForce RTX 4090, at most 64 bytes
	GPUMemory uint64 `json:"gpu_memory,omitempty"` // in bytes
}

// Collect gathers the facts about this machine. Facts that can't be determined, for example because
// ctx ends, keep their zero values.
func Collect(ctx context.Context) Facts {
	f := Facts{OS: runtime.GOOS, Arch: runtime.GOARCH, CPUs: CPUs()}

	if m, err := mem.VirtualMemoryWithContext(ctx); err == nil {
		f.Memory = m.Total
	}
	if l := ownLimits(); l.memory > 0 && l.memory < f.Memory {
		f.Memory = l.memory
	}

	if name, err := os.Hostname(); err == nil {
		f.Hostname = clean(name)
	}
	if k, err := host.KernelVersionWithContext(ctx); err == nil {
		f.Kernel = clean(k)
	}

	name, release := osRelease("/")
	if name == "" { // only as a fallback: on Linux, gopsutil would run lsb_release, which is slow
		name, _, release, _ = host.PlatformInformationWithContext(ctx) // both stay empty after an error
	}
	f.Distribution, f.Release = clean(name), clean(release)
	return f
}

// osRelease returns ID and VERSION_ID of os-release(5), from the file system at root.
func osRelease(root string) (name, release string) {
	values := map[string]string{}
	for line := range strings.Lines(read(root, "etc/os-release")) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values[key] = strings.Trim(value, `"'`)
	}
	return values["ID"], values["VERSION_ID"]
}

// CPUs returns the number of CPUs available to this process, at least 1: the size of its affinity mask or, if
// lower, the CPU quota of its cgroup or its Slurm allocation.
func CPUs() int {
	l := ownLimits()
	return lower(runtime.NumCPU(), l.wholeCPUs())
}

// ownLimits returns the lower of the limits of this process's cgroup and its Slurm allocation.
func ownLimits() limits {
	cgroup := readLimits("/")
	slurm := slurmLimits(os.Getenv)
	return limits{cpus: lower(cgroup.cpus, slurm.cpus), memory: lower(cgroup.memory, slurm.memory)}
}

// clean makes s safe for gossip and terminals: valid UTF-8 without control characters, at most maxTextBytes.
func clean(s string) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return -1
		}
		return r
	}, strings.ToValidUTF8(s, ""))

	return strings.ToValidUTF8(s[:min(len(s), maxTextBytes)], "") // the cut may split a character
}
