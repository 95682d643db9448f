package facts

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
)

// GPU is a graphics processor of this host.
type GPU struct {
	Number int // from 0, in the order of the driver
	// Variable and Value select it for a program.
	Variable, Value string

	path string // of its description
}

// The variables that select GPUs.
const (
	CUDADevices = "CUDA_VISIBLE_DEVICES"
	ROCmDevices = "ROCR_VISIBLE_DEVICES"
)

var (
	nvidiaUUID     = regexp.MustCompile(`(?m)^GPU UUID:\s+(GPU-[0-9a-f-]+)\s*$`)
	nvidiaMinor    = regexp.MustCompile(`(?m)^Device Minor:\s+(\d+)`)
	nvidiaExcluded = regexp.MustCompile(`(?m)^GPU Excluded:\s+Yes`)
	amdUnits       = regexp.MustCompile(`(?m)^simd_count [1-9]`) // processors of the host are nodes too, with 0
)

// GPUs returns the GPUs that the drivers of NVIDIA and AMD describe below root, the root of the file system.
func GPUs(root fs.FS) (gpus []GPU) {
	nvidia, _ := fs.Glob(root, "proc/driver/nvidia/gpus/*/information") // fails only for a bad pattern
	devices, _ := fs.Glob(root, "dev/nvidia[0-9]*")

	for _, name := range nvidia {
		b, err := fs.ReadFile(root, name)
		if err != nil || nvidiaExcluded.Match(b) {
			continue
		}

		// A container lists all GPUs of its host, and has devices only for its own.
		minor := nvidiaMinor.FindSubmatch(b)
		if len(devices) > 0 && minor != nil && !slices.Contains(devices, "dev/nvidia"+string(minor[1])) {
			continue
		}

		g := GPU{Number: len(gpus), Variable: CUDADevices, Value: strconv.Itoa(len(gpus)), path: name}
		if uuid := nvidiaUUID.FindSubmatch(b); uuid != nil { // the driver knows it from the first use on
			g.Value = string(uuid[1])
		}
		gpus = append(gpus, g)
	}

	// The driver of AMD numbers its nodes without gaps.
	for node, first := 0, len(gpus); ; node++ {
		name := path.Join("sys/class/kfd/kfd/topology/nodes", strconv.Itoa(node), "properties")
		if _, err := fs.Stat(root, name); err != nil {
			return gpus
		}
		if b, _ := fs.ReadFile(root, name); amdUnits.Match(b) { // a container may not read those of others
			gpus = append(gpus, GPU{Number: len(gpus), Variable: ROCmDevices, Value: strconv.Itoa(len(gpus) - first), path: name})
		}
	}
}

// Works reports whether the driver still describes a GPU of GPUs. It forgets the UUID of one that has fallen off the bus.
func (g *GPU) Works(root fs.FS) bool {
	b, err := fs.ReadFile(root, g.path)
	if err != nil {
		return false
	}

	_, err = strconv.Atoi(g.Value)
	selectedByNumber := err == nil
	return selectedByNumber || nvidiaUUID.Match(b)
}
