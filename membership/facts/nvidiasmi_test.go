package facts

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"maps"
	"reflect"
	"testing"
)

// Rows of nvidia-smi for the cards of threeNVIDIA, written from its manual.
const (
	busy4090  = "GPU-aa, 24564, 20480, [N/A], NVIDIA GeForce RTX 4090\n"
	idle4090  = "GPU-bb, 24564, 3, [N/A], NVIDIA GeForce RTX 4090\n"
	small3080 = "GPU-cc, 10240, 1024, [N/A], NVIDIA GeForce RTX 3080\n"
)

func prints(output string) func(context.Context, ...string) ([]byte, error) {
	return func(context.Context, ...string) ([]byte, error) { return []byte(output), nil }
}

func TestReadDescribesTheSmallestOfferedCard(t *testing.T) {
	const mixed = busy4090 + idle4090 + small3080
	type used = map[string]uint64
	large := func(u used, final bool) GPUReading {
		return GPUReading{Model: "NVIDIA GeForce RTX 4090", MemoryBytes: 24564 << 20, UsedBytes: u, Final: final}
	}
	small := func(u used, final bool) GPUReading {
		return GPUReading{Model: "NVIDIA GeForce RTX 3080", MemoryBytes: 10240 << 20, UsedBytes: u, Final: final}
	}
	unknown := GPUReading{UsedBytes: used{"0": 0}, Final: true}

	for _, c := range []struct {
		name        string
		host        machine
		env, output string
		want        GPUReading
	}{
		{"mixed cards", threeNVIDIA, "", mixed, small(used{"0": 20 << 30, "1": 0, "2": 15<<30 - usedStep}, false)},
		{"small card hidden", threeNVIDIA, "CUDA=GPU-b,GPU-aa", mixed, large(used{"0": 20 << 30, "1": 0}, false)},
		{"number among mixed cards", threeNVIDIA, "CUDA=0", mixed, small(used{}, true)},
		{"number in the order of the bus", threeNVIDIA, "CUDA=0 ORDER=PCI_BUS_ID", mixed, large(used{"0": 20 << 30}, true)},
		{"number among equal cards", threeNVIDIA, "CUDA=1", busy4090 + idle4090, large(used{"1": 0}, true)},
		{"warning", oneNVIDIA, "", "WARNING: infoROM is corrupted\n" + busy4090, large(used{"0": 20 << 30}, true)},
		{"no memory", oneNVIDIA, "", "GPU-aa, [N/A], [N/A], [N/A], NVIDIA GB10\n", unknown},
		{"MIG mode", oneNVIDIA, "", "GPU-aa, 81920, 900, Enabled, NVIDIA A100\n", unknown},
		{"card not listed", oneNVIDIA, "", idle4090, unknown},
		{"MIG instance", oneNVIDIA, "CUDA=MIG-12", busy4090, GPUReading{UsedBytes: used{"MIG-12": 0}, Final: true}},
		{"beside AMD", oneNVIDIA.with(amd(instinct)), "", busy4090, GPUReading{UsedBytes: used{"0": 20 << 30, "amd0": 0}}},
		{"only AMD", threeAMD, "", mixed, GPUReading{Final: true}},
	} {
		got, err := find(bareHost.with(c.host).files(), c.env).Read(t.Context(), prints(c.output))
		if err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: Read = %+v, %v, want %+v", c.name, got, err, c.want)
		}
	}
}

func TestEndlessOutputIsCutOff(t *testing.T) {
	var output smiOutput
	_, err := io.Copy(&output, io.LimitReader(rand.Reader, 3*maxSMIBytes))
	if err == nil || len(output) > maxSMIBytes {
		t.Errorf("kept %d bytes with the error %v, want an error and at most %d", len(output), err, maxSMIBytes)
	}
}

func TestReadRejectsOutputWithoutCards(t *testing.T) {
	if got, err := find(bareHost.with(oneNVIDIA).files(), "").Read(t.Context(), prints("No devices were found\n")); err == nil {
		t.Errorf("Read = %+v, want an error", got)
	}
}

func TestReadDoesNotWakeSleepingCard(t *testing.T) {
	asleep := machine{"sys/bus/pci/devices/0000:01:00.0/power/runtime_status": "suspended\n"}
	wakes := func(context.Context, ...string) ([]byte, error) { return nil, errors.New("woke the card") }

	for env, want := range map[string]map[string]uint64{
		"":       {"0": usedStep, "2": usedStep},
		"CUDA=0": {"0": usedStep}, // the sleeping card is not offered
	} {
		got, err := find(bareHost.with(threeNVIDIA, asleep).files(), env).Read(t.Context(), wakes)
		if err != nil || got.Final || !got.Asleep || !maps.Equal(got.UsedBytes, want) {
			t.Errorf("with %q: Read = %+v, %v, want %v in use", env, got, err, want)
		}
	}
}

func TestStartDoesNotWakeTheOnlyCard(t *testing.T) {
	asleep := machine{"sys/bus/pci/devices/0000:00:00.0/power/runtime_status": "suspended\n"}
	root := countingFS{files: bareHost.with(oneNVIDIA, asleep).files(), opened: map[string]int{}}

	if got := offered(find(root, "")); got != "CUDA=0" || root.opened[cardFile(0)] > 0 {
		t.Errorf("offered %q after %d reads of the card's file, want CUDA=0 without a read", got, root.opened[cardFile(0)])
	}
}
