package facts

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// amdGPUs returns the GPUs of AMD that have a device, with the numbers that ROCm gives them.
func amdGPUs(root fs.FS) (gpus []GPU) {
	for n := 0; ; n++ { // the driver numbers its nodes without gaps
		name := path.Join("sys/class/kfd/kfd/topology/nodes", strconv.Itoa(n), "properties")
		if _, err := fs.Stat(root, name); err != nil {
			return gpus
		}

		node := readAMDNode(root, name)
		isGPU := node["simd_count"] > 0 // the processors of the host are nodes too
		if isGPU && node.hasDevices(root) {
			gpus = append(gpus, GPU{Variable: ROCmDevices, Value: strconv.Itoa(len(gpus)), path: name, builtIn: node.isBuiltIn()})
		}
	}
}

// amdNode has the properties of a processor or GPU.
type amdNode map[string]uint64

// readAMDNode reads lines with a name and a number. The result is empty for a GPU that the cgroup of the process denies.
func readAMDNode(root fs.FS, name string) amdNode {
	text, _ := fs.ReadFile(root, name)

	node := amdNode{}
	for line := range strings.Lines(string(text)) {
		property, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		node[property], _ = strconv.ParseUint(value, 10, 64) // other values count as 0
	}
	return node
}

// hasDevices reports whether the process has the device of the driver and that of the GPU. Old drivers name no device.
func (n amdNode) hasDevices(root fs.FS) bool {
	minor := n["drm_render_minor"]
	if minor == 0 {
		return true
	}
	return mayUseDevice(root, "dev/kfd") && mayUseDevice(root, fmt.Sprint("dev/dri/renderD", minor))
}

// maxBuiltInSIMDs is less than the simd_count of the smallest card.
const maxBuiltInSIMDs = 16

// builtInTargets are the values of gfx_target_version that only processors have: 100303 is gfx1033.
var builtInTargets = []uint64{80001, 90002, 90009, 90012, 100303, 100305, 100306, 110003, 110500, 110501, 110502, 110503}

// isBuiltIn reports whether the GPU is part of a processor. The driver has no property that says so for all of them.
func (n amdNode) isBuiltIn() bool {
	sharesNode := n["cpu_cores_count"] > 0
	isSmall := n["simd_count"] <= maxBuiltInSIMDs
	return sharesNode || isSmall || slices.Contains(builtInTargets, n["gfx_target_version"])
}
