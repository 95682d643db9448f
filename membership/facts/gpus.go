package facts

import (
	"cmp"
	"io/fs"
	"slices"
	"strconv"
	"strings"
)

// GPU is a graphics processor of this host.
type GPU struct {
	// Variable and Value are the environment variable and the entry in it that select this GPU for
	// a program.
	Variable, Value string

	card    string // the card's name for GPUs.Cards; if empty, Value is used
	path    string // the file in which the driver describes it; empty if there is none
	power   string // the file with its power state; set if reading path can wake the card
	device  string // its own device file, such as "dev/nvidia0"; empty if unknown
	builtIn bool   // it is integrated into the CPU
	failed  bool   // the result of the last check
}

// GPUs lists the GPUs that a process may give to the programs that it starts. A GPU's number is its
// index in Offered. After Resize, Offered may list a card several times.
type GPUs struct {
	Offered []GPU

	root              fs.FS
	denies            func(device string) bool // System.Denies
	devices           map[string][]string      // the device files of all of the host's GPUs, by GPU.Variable
	inherited         map[string]string        // the variables in Selectors that are set for this process
	spare             []GPU                    // offered only after Resize, because they may belong to other Slurm jobs
	hasNVIDIA, hasAMD bool                     // the host has GPUs from this vendor, whether or not they are offered
	numberedByBus     bool                     // NVIDIA's GPUs are selected by our own numbers, which are in bus order
	inWSL             bool                     // NVIDIA's GPUs belong to Windows
}

// System is the host that FindGPUs examines.
type System struct {
	Root      fs.FS                       // the root of the file system
	LookupEnv func(string) (string, bool) // like os.LookupEnv

	// Denies reports whether the permissions of a device file in Root keep tasks from opening it.
	Denies func(device string) bool
	// SMI runs nvidia-smi. FindGPUs calls it only in WSL 2, where no driver describes the cards.
	SMI func(args ...string) ([]byte, error)
}

// FindGPUs finds the GPUs that the NVIDIA and AMD drivers describe. It omits GPUs whose device file
// isn't available, and GPUs that the process's environment hides, for example with
// CUDA_VISIBLE_DEVICES.
//
// Integrated GPUs are included only if there is no discrete card, because a task would run much
// slower on them.
func FindGPUs(host System) *GPUs {
	s := &GPUs{root: host.Root, denies: host.Denies, inherited: inheritedSelectors(host.LookupEnv)}

	nvidia := nvidiaGPUs(host.Root)
	if len(nvidia) == 0 {
		nvidia = wslGPUs(host)
		s.inWSL = len(nvidia) > 0
	}

	amd := amdGPUs(host.Root)
	s.devices = map[string][]string{CUDADevices: deviceFiles(nvidia), ROCmDevices: deviceFiles(amd)}
	s.hasNVIDIA = len(nvidia) > 0
	s.hasAMD = len(amd) > 0

	// A task's list must not mix UUIDs and numbers. If a list is inherited, its entries are used.
	_, hasList := s.inherited[CUDADevices]
	if !hasList && len(nvidia) > 1 && lacksUUID(nvidia) {
		s.numberedByBus = true
		for i := range nvidia {
			nvidia[i].Value = nvidia[i].card
		}
	}

	var cards, builtIn []GPU
	for _, g := range slices.Concat(s.visibleNVIDIA(nvidia), s.visibleAMD(amd)) {
		if g.builtIn {
			builtIn = append(builtIn, g)
		} else {
			cards = append(cards, g)
		}
	}

	if len(cards) == 0 {
		cards = builtIn
	}

	// Slurm lists an allocation's GPUs in the environment. Without such a list, the cards may
	// belong to other jobs.
	if inSlurm(host.LookupEnv) && !s.isBounded() {
		s.spare = cards
		return s
	}

	s.Offered = cards
	return s
}

// Resize changes the number of offered GPUs to n. If n is more than the number of cards that were
// found, the cards are repeated in turn, so that tasks share them.
//
// If no card was found, Resize trusts the user over the drivers, and offers GPUs that are selected
// through CUDA_VISIBLE_DEVICES. Inherited variables still restrict the choice, so there may then be
// fewer than n.
//
// Resize may be called once, before the other methods.
func (s *GPUs) Resize(n int) {
	if cards := slices.Concat(s.Offered, s.spare); len(cards) > 0 {
		s.Offered = make([]GPU, n)
		for i := range s.Offered {
			s.Offered[i] = cards[i%len(cards)]
		}
		return
	}

	for len(s.Offered) < n {
		value, ok := s.nextUndescribed()
		if !ok {
			break
		}
		s.Offered = append(s.Offered, GPU{Variable: CUDADevices, Value: value})
		s.hasNVIDIA = true
	}
}

// nextUndescribed returns the CUDA_VISIBLE_DEVICES entry for one more GPU, when the drivers
// describe none. ok is false if the inherited variables allow no further GPU.
func (s *GPUs) nextUndescribed() (value string, ok bool) {
	next := len(s.Offered)

	list, bounded := s.inherited[CUDADevices]
	if !bounded {
		return strconv.Itoa(next), !s.isBounded()
	}

	// HIP reads this variable too, so on a host with only AMD GPUs, its entries refer to those.
	entries := entriesOf(list)
	if next >= len(entries) || s.hasAMD && !s.hasNVIDIA {
		return "", false
	}
	return entries[next], true
}

// Cards returns the name of the card behind each offered GPU. GPUs that share a card have the same name.
//
// The name is usually the card's number on the host, such as "0". On a host with cards of both vendors, AMD's are named
// like "amd0". A MIG instance is named by its UUID.
func (s *GPUs) Cards() []string {
	names := make([]string, len(s.Offered))
	for n := range s.Offered {
		g := &s.Offered[n]
		names[n] = cmp.Or(g.card, g.Value)
		if g.Variable == ROCmDevices && s.hasNVIDIA {
			names[n] = "amd" + names[n]
		}
	}
	return names
}

// Working checks the offered GPUs, and returns the numbers of the GPUs that haven't failed, and
// whose devices tasks may open. It must not be called concurrently with itself.
func (s *GPUs) Working() (numbers []int) {
	works := map[string]bool{} // by card, so that the GPUs of a card fail together
	for n, card := range s.Cards() {
		if _, isChecked := works[card]; !isChecked {
			g := &s.Offered[n]
			g.check(s.root)
			works[card] = !g.failed && s.deniedDevice(g) == ""
		}
		if works[card] {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// check sets g.failed if the driver no longer describes g. The driver forgets the UUID of a GPU
// that has fallen off the bus. The check can miss the failure of a MIG instance, or of a GPU that
// was selected by its index.
func (g *GPU) check(root fs.FS) {
	if g.path == "" || g.sleeps(root) {
		return
	}

	description, err := fs.ReadFile(root, g.path)
	lostUUID := g.Variable == CUDADevices && !isNumber(g.Value) && !nvidiaUUID().Match(description)
	g.failed = err != nil || lostUUID
}

// sleeps reports whether the kernel has turned g off to save power. Checking this doesn't wake it.
func (g *GPU) sleeps(root fs.FS) bool {
	if g.power == "" {
		return false
	}

	state, _ := fs.ReadFile(root, g.power)             // missing in a kernel without power management
	return strings.HasPrefix(string(state), "suspend") // "suspended" or "suspending"
}

// mayUseDevice reports whether a file in /dev exists, or can appear later. This matters because a
// container sees the descriptions of all the host's GPUs, but its own /dev contains only the
// devices that it was given. In the kernel's /dev (devtmpfs), NVIDIA's devices appear only when
// they are first used.
func mayUseDevice(root fs.FS, name string) bool {
	if _, err := fs.Stat(root, name); err == nil {
		return true
	}

	mounts, _ := fs.ReadFile(root, "proc/self/mounts") // without it, only existing devices count
	kind := ""
	for line := range strings.Lines(string(mounts)) {
		if f := strings.Fields(line); len(f) > 2 && f[1] == "/dev" {
			kind = f[2] // a later mount covers the earlier ones
		}
	}
	return kind == "devtmpfs"
}
