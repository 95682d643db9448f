package facts

import (
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"sync"
)

var (
	nvidiaUUID     = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^GPU UUID:\s+(GPU-[0-9a-f-]+)\s*$`) })
	nvidiaMinor    = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^Device Minor:\s+(\d+)`) })
	nvidiaExcluded = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^GPU Excluded:\s+Yes`) })
)

// nvidiaGPUs returns the GPUs of NVIDIA that have a device, in the order of the bus.
func nvidiaGPUs(root fs.FS) (gpus []GPU) {
	names, _ := fs.Glob(root, "proc/driver/nvidia/gpus/*/information") // fails only for a bad pattern

	for _, name := range names {
		description, err := fs.ReadFile(root, name)
		if err != nil || nvidiaExcluded().Match(description) {
			continue
		}

		minor := nvidiaMinor().FindSubmatch(description)
		if minor != nil && !mayUseDevice(root, "dev/nvidia"+string(minor[1])) {
			continue
		}

		busAddress := path.Base(path.Dir(name))
		g := GPU{
			Variable: CUDADevices,
			Value:    strconv.Itoa(len(gpus)),
			card:     strconv.Itoa(len(gpus)),
			path:     name,
			power:    path.Join("sys/bus/pci/devices", busAddress, "power/runtime_status"),
		}
		if uuid := nvidiaUUID().FindSubmatch(description); uuid != nil { // the driver knows it from the first use on
			g.Value = string(uuid[1])
		}
		gpus = append(gpus, g)
	}
	return gpus
}
