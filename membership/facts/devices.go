package facts

import (
	"io/fs"
	"slices"
	"strings"
)

// The device files of the drivers, as names in System.Root.
const (
	nvidiaDevicePrefix = "dev/nvidia" // followed by the card's minor number
	nvidiaControl      = "dev/nvidiactl"
	nvidiaUVM          = "dev/nvidia-uvm" // CUDA finds no card without it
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
