package facts

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"sync"
)

var (
	nvidiaUUID     = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^GPU UUID:\s+(GPU-[0-9a-f-]+)\s*$`) })
	nvidiaMinor    = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^Device Minor:\s+(\d+)`) })
	nvidiaExcluded = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?m)^GPU Excluded:\s+Yes`) })
)

// nvidiaGPUs returns the NVIDIA GPUs whose device files this process can use, in bus order.
func nvidiaGPUs(root fs.FS) (gpus []GPU) {
	names := nvidiaDescriptions(root)

	// Reading a description wakes the card. A host's only card, as in a laptop, needs no UUID, because it is number 0.
	if len(names) == 1 && anyNVIDIASleeps(root) && mayUseDevice(root, "dev/nvidia0") {
		return []GPU{{Variable: CUDADevices, Value: "0", device: "dev/nvidia0", path: names[0], power: powerFile(names[0])}}
	}

	for _, name := range names {
		description, err := fs.ReadFile(root, name)
		if err != nil || nvidiaExcluded().Match(description) {
			continue
		}

		var device string
		if minor := nvidiaMinor().FindSubmatch(description); minor != nil {
			device = nvidiaDevicePrefix + string(minor[1])
		}
		if device != "" && !mayUseDevice(root, device) {
			continue
		}

		g := GPU{
			Variable: CUDADevices,
			Value:    strconv.Itoa(len(gpus)),
			card:     strconv.Itoa(len(gpus)),
			path:     name,
			power:    powerFile(name),
			device:   device,
		}
		if uuid := nvidiaUUID().FindSubmatch(description); uuid != nil { // the driver knows the UUID only after the card's first use
			g.Value = string(uuid[1])
		}
		gpus = append(gpus, g)
	}
	return gpus
}

// wslGPUs returns the NVIDIA GPUs that Windows lends to WSL 2. Their driver runs in Windows, so only
// nvidia-smi can list them. It fails if the PC has no such card.
func wslGPUs(host System) (gpus []GPU) {
	if _, err := fs.Stat(host.Root, wslDevice); err != nil {
		return nil
	}

	output, err := host.SMI(smiArgs...)
	if err != nil {
		return nil
	}

	cards, _ := parseSMI(string(output)) // the only error is that there are none
	for n, card := range cards {
		gpus = append(gpus, GPU{Variable: CUDADevices, Value: card.uuid, card: strconv.Itoa(n)})
	}
	return gpus
}

// nvidiaDescriptions returns the files in which NVIDIA's driver describes the cards of the host.
func nvidiaDescriptions(root fs.FS) []string {
	names, _ := fs.Glob(root, "proc/driver/nvidia/gpus/*/information") // fails only for a bad pattern
	return names
}

// powerFile returns the file with the power state of the card that has this description.
func powerFile(description string) string {
	busAddress := path.Base(path.Dir(description))
	return path.Join("sys/bus/pci/devices", busAddress, "power/runtime_status")
}

// anyNVIDIASleeps reports whether an NVIDIA card of the host is asleep, whether or not it is offered.
func anyNVIDIASleeps(root fs.FS) bool {
	return slices.ContainsFunc(nvidiaDescriptions(root), func(name string) bool {
		g := GPU{power: powerFile(name)}
		return g.sleeps(root)
	})
}
