package facts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
)

// NvidiaSMI runs the program nvidia-smi and returns its standard output. It kills the program when ctx ends, but may
// block for longer, because a process that is stuck in the driver can't be killed.
func NvidiaSMI(ctx context.Context, args ...string) ([]byte, error) {
	var output smiOutput
	cmd := exec.CommandContext(ctx, smiProgram(), args...)
	cmd.Stdout = &output

	err := cmd.Run()
	return output, err
}

// smiProgram returns the name under which to start nvidia-smi. WSL 2 adds its own copy to the PATH
// of shells, but not of services.
func smiProgram() string {
	const name, inWSL = "nvidia-smi", "/usr/lib/wsl/lib/nvidia-smi"
	if _, err := os.Stat(inWSL); err == nil {
		return inWSL
	}
	return name
}

// maxSMIBytes is far more than nvidia-smi prints for any real host.
const maxSMIBytes = 1 << 20

// smiOutput collects the output of nvidia-smi. It fails beyond maxSMIBytes, which closes the program's pipe.
type smiOutput []byte

func (o *smiOutput) Write(p []byte) (int, error) {
	if len(*o)+len(p) > maxSMIBytes {
		return 0, errors.New("its output doesn't end")
	}

	*o = append(*o, p...)
	return len(p), nil
}

// smiArgs make nvidia-smi print a row for each card that the process may open, in the order of the bus:
//
//	GPU-5fd4f087-86f3-1a43-9c3e-0b1d2c3e4f50, 24564, 507, [N/A], NVIDIA GeForce RTX 4090
//
// Memory is in MiB. The name comes last, because it could contain a comma.
var smiArgs = []string{"--query-gpu=uuid,memory.total,memory.used,mig.mode.current,name", "--format=csv,noheader,nounits"}

// smiCard is a row of nvidia-smi. Unknown amounts are 0.
type smiCard struct {
	uuid, model           string
	totalBytes, usedBytes uint64
}

// parseSMI reads the output for smiArgs. It skips other lines, such as warnings.
func parseSMI(output string) ([]smiCard, error) {
	var cards []smiCard
	for line := range strings.Lines(output) {
		f := strings.SplitN(strings.TrimSpace(line), ", ", 5)
		if len(f) < 5 {
			continue
		}

		card := smiCard{uuid: f[0], model: clean(f[4])}
		if f[3] != "Enabled" { // with MIG, a task gets only a part of the card's memory
			card.totalBytes = parseMiB(f[1])
			card.usedBytes = parseMiB(f[2])
		}
		cards = append(cards, card)
	}

	if len(cards) == 0 {
		return nil, errors.New("it lists no cards")
	}
	return cards, nil
}

// parseMiB converts MiB to bytes. It returns 0 for values such as "[N/A]" and "[Insufficient Permissions]".
func parseMiB(field string) uint64 {
	n, err := strconv.ParseUint(field, 10, 32)
	if err != nil {
		return 0
	}
	return n << 20
}

// usedStep is the precision of GPUReading.UsedBytes. An idle card reports a few MiB, which
// shouldn't affect which card is preferred.
const usedStep = 256 << 20

// usedRelativeTo returns the card's value for GPUReading.UsedBytes. A card with unknown memory counts as empty.
func (c smiCard) usedRelativeTo(largest smiCard) uint64 {
	if c.totalBytes == 0 {
		return 0
	}
	return (largest.totalBytes - c.totalBytes + c.usedBytes) / usedStep * usedStep
}

// GPUReading is what Read has found out about the offered cards.
type GPUReading struct {
	// Model and MemoryBytes describe the card with the least memory. They are zero if the memory of any card is unknown.
	Model       string
	MemoryBytes uint64

	// UsedBytes is the approximate memory in use on each card, keyed by the names from GPUs.Cards.
	// It omits cards that are asleep, and cards whose number could mean any of several models. A
	// card with unknown memory has the value 0. For a smaller card, it adds the difference in size
	// to the host's largest card, so that the lowest value means the most free memory.
	UsedBytes map[string]uint64

	// Final is true if there is no point in calling Read again, because the only offered card has
	// been read, or no NVIDIA card is offered. Leaving a card alone lets it fall asleep.
	Final bool

	// Asleep means that nvidia-smi wasn't run, because a card is asleep.
	Asleep bool
}

// Read asks nvidia-smi about the offered cards. run executes that program, and is normally
// NvidiaSMI. Read may be called concurrently with Working.
//
// nvidia-smi wakes every card of the host, so Read doesn't run it while any card is asleep.
func (s *GPUs) Read(ctx context.Context, run func(context.Context, ...string) ([]byte, error)) (GPUReading, error) {
	names := s.Cards()
	if !s.offersNVIDIA() {
		return GPUReading{Final: true}, nil
	}

	reading := GPUReading{UsedBytes: map[string]uint64{}}
	if anyNVIDIASleeps(s.root) {
		reading.Asleep = true
		for n, name := range names {
			if !s.Offered[n].sleeps(s.root) {
				reading.UsedBytes[name] = usedStep // something keeps it awake, so prefer the sleeping cards
			}
		}
		return reading, nil
	}

	output, err := run(ctx, smiArgs...)
	if err != nil {
		return GPUReading{}, fmt.Errorf("run nvidia-smi: %w", err)
	}
	listed, err := parseSMI(string(output))
	if err != nil {
		return GPUReading{}, fmt.Errorf("read the output of nvidia-smi: %w", err)
	}

	bySize := func(a, b smiCard) int { return cmp.Compare(a.totalBytes, b.totalBytes) }
	largest := slices.MaxFunc(listed, bySize)

	var possible []smiCard
	for n, name := range names {
		candidates := s.candidates(&s.Offered[n], listed)
		if len(candidates) == 1 {
			reading.UsedBytes[name] = candidates[0].usedRelativeTo(largest)
		}
		possible = append(possible, candidates...)
	}

	smallest := slices.MinFunc(possible, bySize)
	if smallest.totalBytes > 0 {
		reading.Model = smallest.model
		reading.MemoryBytes = smallest.totalBytes
	}
	reading.Final = len(slices.Compact(names)) == 1
	return reading, nil
}

// offersNVIDIA reports whether NVIDIA's driver lists cards, and an offered GPU may be one of them.
func (s *GPUs) offersNVIDIA() bool {
	for n := range s.Offered {
		if s.Offered[n].Variable == CUDADevices {
			return s.inWSL || len(nvidiaDescriptions(s.root)) > 0
		}
	}
	return false
}

// candidates returns the cards in nvidia-smi's list that could be g. If g isn't in the list, it
// returns one card with unknown memory.
func (s *GPUs) candidates(g *GPU, listed []smiCard) []smiCard {
	at, err := strconv.Atoi(g.Value)
	isNumbered := err == nil
	if !isNumbered {
		at = slices.IndexFunc(listed, func(c smiCard) bool { return strings.HasPrefix(c.uuid, g.Value) })
	}
	if g.Variable != CUDADevices || at < 0 || at >= len(listed) {
		return []smiCard{{}}
	}

	// By default CUDA numbers the fastest card first, so among different models a number can mean any card.
	isMixed := slices.ContainsFunc(listed, func(c smiCard) bool { return c.model != listed[0].model })
	isInBusOrder := s.numberedByBus || s.inherited[cudaOrder] == busOrder
	if isNumbered && isMixed && !isInBusOrder {
		return listed
	}
	return listed[at : at+1]
}
