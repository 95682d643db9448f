package facts

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
)

// The device files of the drivers, as names in System.Root.
const (
	nvidiaDevicePrefix = "dev/nvidia" // followed by the card's minor number
	nvidiaControl      = "dev/nvidiactl"
	nvidiaUVM          = "dev/nvidia-uvm"       // CUDA finds no card without it
	nvidiaUVMTools     = "dev/nvidia-uvm-tools" // for profilers
	amdDevice          = "dev/kfd"
	wslDevice          = "dev/dxg"
)

// deviceFiles returns the known device files of gpus.
func deviceFiles(gpus []GPU) (files []string) {
	for _, g := range gpus {
		if g.device != "" {
			files = append(files, g.device)
		}
	}
	return files
}

// neededDevices returns the device files without which a program can't use g.
func (s *GPUs) neededDevices(g *GPU) []string {
	switch {
	case g.Variable == ROCmDevices: // ROCm gives up altogether if it may not open one of the host's GPUs
		return slices.Concat([]string{amdDevice}, s.devices[ROCmDevices])
	case s.inWSL:
		return []string{wslDevice}
	case s.isIdentified(g):
		return []string{nvidiaControl, nvidiaUVM, g.device}
	}
	return []string{nvidiaControl, nvidiaUVM}
}

// isIdentified reports whether g.Value certainly selects the card with the file g.device. A number
// doesn't, unless the host has only one card (see selectGPUs).
func (s *GPUs) isIdentified(g *GPU) bool {
	return g.device != "" && (!isNumber(g.Value) || len(s.devices[g.Variable]) == 1)
}

// deniedDevice returns a device file that tasks need for g but may not open, or "".
func (s *GPUs) deniedDevice(g *GPU) string {
	needed := s.neededDevices(g)
	if at := slices.IndexFunc(needed, s.denies); at >= 0 {
		return needed[at]
	}
	return ""
}

// Denial says why tasks can't use a GPU that the host has.
type Denial struct {
	Device  string // a file in System.Root that they may not open; empty if there is none
	BuiltIn bool   // the GPU is integrated into the CPU
}

// Denial checks the offered GPUs, and describes the first one that Working omits because of its
// permissions. It may be called concurrently with Working.
func (s *GPUs) Denial() Denial {
	for n := range s.Offered {
		g := &s.Offered[n]
		if device := s.deniedDevice(g); device != "" {
			return Denial{Device: device, BuiltIn: g.builtIn}
		}
	}
	return Denial{}
}

// ModprobeArgs returns the arguments with which nvidia-modprobe creates the missing device files of
// NVIDIA's cards, one list for each run. It returns nil if no such card is offered.
//
// The files are missing after a reboot, until the first program that uses CUDA has run that setuid
// helper.
func (s *GPUs) ModprobeArgs() (runs [][]string) {
	if s.inWSL || !s.offersNVIDIA() {
		return nil
	}

	for _, device := range s.devices[CUDADevices] {
		if s.lacks(device) || s.lacks(nvidiaControl) {
			runs = append(runs, []string{"-c=" + strings.TrimPrefix(device, nvidiaDevicePrefix)})
		}
	}
	if s.lacks(nvidiaUVM) {
		runs = append(runs, []string{"-u", "-c=0"})
	}
	return runs
}

func (s *GPUs) lacks(file string) bool {
	_, err := fs.Stat(s.root, file)
	return err != nil
}

// DevicesOf returns the device files that a program in an image needs for the GPUs with these
// numbers, and whether it also needs NVIDIA's libraries. The error says why an image can't use one
// of the GPUs.
//
// A number in a list of visible devices counts the cards that the program can open. So a GPU that is
// selected by number needs the files of all its vendor's cards, or the number would change.
func (s *GPUs) DevicesOf(numbers []int) (devices []string, isNVIDIA bool, err error) {
	for _, n := range numbers {
		g := &s.Offered[n]
		devices = append(devices, s.neededDevices(g)...)
		if g.Variable != CUDADevices {
			continue
		}

		if err := s.checkForImage(g); err != nil {
			return nil, false, err
		}
		isNVIDIA = true

		if !s.isIdentified(g) {
			devices = append(devices, s.devices[CUDADevices]...)
		}
		if !s.lacks(nvidiaUVMTools) {
			devices = append(devices, nvidiaUVMTools)
		}
	}

	slices.Sort(devices)
	return slices.Compact(devices), isNVIDIA, nil
}

// checkForImage returns an error if one of NVIDIA's GPUs needs more than its device files.
func (s *GPUs) checkForImage(g *GPU) error {
	switch {
	case s.inWSL:
		return errors.New("images can't use a GPU in WSL")
	case len(s.devices[CUDADevices]) == 0:
		return errors.New("NVIDIA's driver describes no card on this worker")
	case strings.HasPrefix(g.Value, "MIG-") || s.hasMIGInstances(g):
		return errors.New("images can't use a card that is divided with MIG")
	}
	return nil
}

func (s *GPUs) hasMIGInstances(g *GPU) bool {
	minor := strings.TrimPrefix(g.device, nvidiaDevicePrefix)
	instances, _ := fs.Glob(s.root, "proc/driver/nvidia/capabilities/gpu"+minor+"/mig/gi*") // fails only for a bad pattern
	return len(instances) > 0
}
