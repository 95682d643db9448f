package facts

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// amdGPUs returns the AMD GPUs whose device files this process can use, numbered as ROCm numbers
// them.
func amdGPUs(root fs.FS) (gpus []GPU) {
	for n := 0; ; n++ { // the driver numbers its nodes without gaps
		name := path.Join("sys/class/kfd/kfd/topology/nodes", strconv.Itoa(n), "properties")
		if _, err := fs.Stat(root, name); err != nil {
			return gpus
		}

		node := readAMDNode(root, name)
		isGPU := node["simd_count"] > 0 // the host's CPUs are nodes too
		if isGPU && node.hasDevices(root) {
			gpus = append(gpus, GPU{
				Variable: ROCmDevices,
				Value:    strconv.Itoa(len(gpus)),
				path:     name,
				device:   node.device(),
				builtIn:  node.isBuiltIn(),
			})
		}
	}
}

// amdNode contains the properties that AMD's driver lists for a CPU or GPU.
type amdNode map[string]uint64

// readAMDNode parses a properties file, in which each line has a name and a number. The result is
// empty for a GPU to which the process's cgroup denies access.
func readAMDNode(root fs.FS, name string) amdNode {
	text, _ := fs.ReadFile(root, name)

	node := amdNode{}
	for line := range strings.Lines(string(text)) {
		property, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		node[property], _ = strconv.ParseUint(value, 10, 64) // other values count as 0
	}
	return node
}

// device returns the GPU's render device. It returns "" for old drivers, which don't say which
// device belongs to the GPU.
func (n amdNode) device() string {
	minor := n["drm_render_minor"]
	if minor == 0 {
		return ""
	}
	return fmt.Sprint("dev/dri/renderD", minor)
}

// hasDevices reports whether the process has both /dev/kfd and the GPU's own render device. It
// returns true if that device is unknown.
func (n amdNode) hasDevices(root fs.FS) bool {
	own := n.device()
	return own == "" || mayUseDevice(root, amdDevice) && mayUseDevice(root, own)
}

// maxBuiltInSIMDs is the simd_count up to which a GPU is assumed to be integrated. Even the
// smallest discrete card has more.
const maxBuiltInSIMDs = 16

// builtInTargets lists the values of gfx_target_version that only integrated GPUs have. For
// example, 100303 means gfx1033.
var builtInTargets = []uint64{80001, 90002, 90009, 90012, 100303, 100305, 100306, 110003, 110500, 110501, 110502, 110503}

// isBuiltIn reports whether the GPU is integrated into a CPU. It combines several signs, because no
// single property of the driver identifies all integrated GPUs.
func (n amdNode) isBuiltIn() bool {
	sharesNode := n["cpu_cores_count"] > 0
	isSmall := n["simd_count"] <= maxBuiltInSIMDs
	return sharesNode || isSmall || slices.Contains(builtInTargets, n["gfx_target_version"])
}
