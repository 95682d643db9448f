package facts

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// The environment variables that select GPUs. Each contains a list of numbers or UUIDs, and an
// empty list hides all GPUs.
//
// A program for AMD GPUs applies two lists. ROCmDevices comes first. HIP then selects among the
// remaining GPUs by hipDevices or, if that is not set, by CUDADevices. OpenCL uses openCLDevices as
// its second list.
const (
	CUDADevices   = "CUDA_VISIBLE_DEVICES"
	ROCmDevices   = "ROCR_VISIBLE_DEVICES"
	hipDevices    = "HIP_VISIBLE_DEVICES"
	openCLDevices = "GPU_DEVICE_ORDINAL"

	// cudaOrder determines what the numbers in CUDADevices mean.
	cudaOrder = "CUDA_DEVICE_ORDER"
	busOrder  = "PCI_BUS_ID" // its value for the order in which the driver describes the cards
)

// Selectors lists the environment variables from which FindGPUs reads the selection of GPUs.
var Selectors = []string{CUDADevices, ROCmDevices, hipDevices, openCLDevices, cudaOrder}

func inheritedSelectors(lookupEnv func(string) (string, bool)) map[string]string {
	inherited := map[string]string{}
	for _, name := range Selectors {
		if value, isSet := lookupEnv(name); isSet {
			inherited[name] = value
		}
	}
	return inherited
}

// isBounded reports whether the process has inherited a list of GPUs.
func (s *GPUs) isBounded() bool {
	return slices.ContainsFunc(Selectors, func(name string) bool {
		_, isSet := s.inherited[name]
		return isSet && name != cudaOrder
	})
}

// visibleNVIDIA filters all by the inherited CUDA_VISIBLE_DEVICES, if that is set.
func (s *GPUs) visibleNVIDIA(all []GPU) []GPU {
	if list, isSet := s.inherited[CUDADevices]; isSet {
		return selectGPUs(all, list)
	}
	return all
}

// visibleAMD filters all by the inherited variables that select AMD GPUs.
func (s *GPUs) visibleAMD(all []GPU) []GPU {
	first, hasFirst := s.inherited[ROCmDevices]
	if hasFirst {
		all = selectGPUs(all, first)
	}

	for _, name := range []string{hipDevices, CUDADevices, openCLDevices} {
		second, isSet := s.inherited[name]
		if !isSet {
			continue
		}

		if hasFirst && second == first { // a batch system writes one list into all variables
			return all
		}
		return selectAgain(all, second)
	}
	return all
}

// selectGPUs returns a GPU for each entry of a comma-separated list, and stops at the first entry
// that matches no GPU in all.
//
// Each GPU's Value is set to its entry. A number must not be translated to a UUID, because it
// counts only the GPUs that the process's cgroup may open, in an order that only the vendor's
// library knows.
func selectGPUs(all []GPU, list string) (selected []GPU) {
	for _, entry := range entriesOf(list) {
		g, ok := gpuNamed(all, entry)
		if !ok {
			break
		}
		g.Value = entry
		selected = append(selected, g)
	}
	return selected
}

// selectAgain filters all by the second of AMD's two lists, whose entries are indexes into all. The
// GPUs keep their Values, which refer to the first list.
func selectAgain(all []GPU, list string) (selected []GPU) {
	for _, entry := range entriesOf(list) {
		n, err := strconv.Atoi(entry)
		if err != nil || n >= len(all) {
			break
		}
		selected = append(selected, all[n])
	}
	return selected
}

// gpuNamed returns the GPU in all that a list entry refers to, by number or by UUID.
func gpuNamed(all []GPU, entry string) (g GPU, ok bool) {
	if len(all) == 0 {
		return GPU{}, false
	}

	if n, err := strconv.Atoi(entry); err == nil {
		if n >= len(all) {
			return GPU{}, false
		}
		return all[n], true
	}

	// The beginning of a UUID is enough.
	if at := slices.IndexFunc(all, func(g GPU) bool { return strings.HasPrefix(g.Value, entry) }); at >= 0 {
		return all[at], true
	}

	// The entry may name a part of a GPU, or a GPU whose UUID is not known here.
	isPart := strings.HasPrefix(entry, "MIG-") && all[0].Variable == CUDADevices
	return GPU{Variable: all[0].Variable}, isPart || lacksUUID(all)
}

// lacksUUID reports whether one of the GPUs is known only by its number.
func lacksUUID(gpus []GPU) bool {
	return slices.ContainsFunc(gpus, func(g GPU) bool { return isNumber(g.Value) })
}

// entriesOf splits a comma-separated list of GPUs, and drops duplicates. Like the vendors'
// libraries, it stops at an entry that is neither a number nor a UUID, such as -1.
func entriesOf(list string) (entries []string) {
	for entry := range strings.SplitSeq(list, ",") {
		entry = strings.TrimSpace(entry)
		isUUID := strings.HasPrefix(entry, "GPU-") || strings.HasPrefix(entry, "MIG-")
		if !isUUID && !isNumber(entry) {
			break
		}

		if !slices.Contains(entries, entry) {
			entries = append(entries, entry)
		}
	}
	return entries
}

func isNumber(entry string) bool {
	_, err := strconv.ParseUint(entry, 10, 16)
	return err == nil
}

// EnvWithoutGPUs returns the environment variables for a program that was given no GPU. If hide is
// true, the program sees no GPUs. Otherwise it sees the same GPUs as this process.
func (s *GPUs) EnvWithoutGPUs(hide bool) map[string]string {
	if hide {
		return map[string]string{CUDADevices: "", ROCmDevices: "", hipDevices: ""}
	}
	return maps.Clone(s.inherited)
}

// EnvOf returns the variables with which a program sees the GPUs with these numbers, and no others.
func (s *GPUs) EnvOf(numbers []int) map[string]string {
	values := map[string][]string{}
	for _, n := range numbers {
		g := &s.Offered[n]
		if !slices.Contains(values[g.Variable], g.Value) { // several numbers may share a card
			values[g.Variable] = append(values[g.Variable], g.Value)
		}
	}

	// A vendor's list is set but empty if the program gets none of that vendor's GPUs.
	env := map[string]string{}
	if s.hasNVIDIA {
		env[CUDADevices] = strings.Join(values[CUDADevices], ",")
	}
	if s.hasAMD {
		env[ROCmDevices] = strings.Join(values[ROCmDevices], ",")

		// Ray refuses to start with only the first list. HIP would also apply NVIDIA's list to the
		// AMD GPUs if it had none of its own.
		env[hipDevices] = firstNumbers(len(values[ROCmDevices]))
	}
	if order, isSet := s.inherited[cudaOrder]; isSet {
		env[cudaOrder] = order
	}
	if s.numberedByBus {
		env[cudaOrder] = busOrder
	}
	return env
}

// firstNumbers returns the list from 0 to n-1.
func firstNumbers(n int) string {
	numbers := make([]string, n)
	for i := range numbers {
		numbers[i] = strconv.Itoa(i)
	}
	return strings.Join(numbers, ",")
}
