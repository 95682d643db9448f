package facts

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestGPUThatTasksMayNotOpenDoesNotWork(t *testing.T) {
	for _, c := range []struct {
		name        string
		host        machine
		env, denied string
		working     []int
		want        Denial
	}{
		{"AMD", threeAMD, "", "dev/kfd", nil, Denial{Device: "dev/kfd"}},
		{"one of AMD's cards stops ROCm", threeAMD, "ROCR=0", "dev/dri/renderD130", nil, Denial{Device: "dev/dri/renderD130"}},
		{"integrated", amd(laptopRyzen), "", "dev/kfd", nil, Denial{Device: "dev/kfd", BuiltIn: true}},
		{"integrated beside a card", oneNVIDIA.with(amd(laptopRyzen)), "", "dev/kfd", []int{0}, Denial{}},
		{"AMD beside NVIDIA", oneNVIDIA.with(amd(instinct)), "", "dev/kfd", []int{0}, Denial{Device: "dev/kfd"}},
		{"NVIDIA", threeNVIDIA, "", "dev/nvidiactl", nil, Denial{Device: "dev/nvidiactl"}},
		{"one of NVIDIA's cards", threeNVIDIA, "", "dev/nvidia1", []int{0, 2}, Denial{Device: "dev/nvidia1"}},
		{"a number may mean another card", threeNVIDIA, "CUDA=0", "dev/nvidia0", []int{0}, Denial{}},
		{"hidden", threeAMD, "ROCR=", "dev/kfd", nil, Denial{}},
	} {
		denied := c.denied
		host := system(bareHost.with(c.host).files(), variables(c.env))
		host.Denies = func(device string) bool { return device == denied }
		s := FindGPUs(host)

		if working, denial := s.Working(), s.Denial(); !slices.Equal(working, c.working) || denial != c.want {
			t.Errorf("%s: Working = %v and Denial = %+v, want %v and %+v", c.name, working, denial, c.working, c.want)
		}

		denied = ""
		if got := s.Working(); len(got) != len(s.Offered) {
			t.Errorf("%s: after a change of permissions, Working = %v, want all", c.name, got)
		}
	}
}

func TestMissingDevicesOfNVIDIAAreListed(t *testing.T) {
	used := machine{"dev/nvidiactl": "", "dev/nvidia0": ""}
	for _, c := range []struct {
		name string
		host machine
		env  string
		want [][]string
	}{
		{"after a reboot", oneNVIDIA, "", [][]string{{"-c=0"}, {"-u", "-c=0"}}},
		{"after nvidia-smi", oneNVIDIA.with(used), "", [][]string{{"-u", "-c=0"}}},
		{"after CUDA", oneNVIDIA.with(used, machine{"dev/nvidia-uvm": ""}), "", nil},
		{"other cards", threeNVIDIA.with(used, machine{"dev/nvidia-uvm": ""}), "", [][]string{{"-c=1"}, {"-c=2"}}},
		{"hidden", oneNVIDIA, "CUDA=", nil},
		{"AMD", threeAMD, "", nil},
	} {
		if got := find(bareHost.with(c.host).files(), c.env).ModprobeArgs(); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: ModprobeArgs = %q, want %q", c.name, got, c.want)
		}
	}
}

// wsl returns a host in WSL 2 whose nvidia-smi prints output.
func wsl(output, env string) System {
	host := system(machine{"dev/dxg": ""}.files(), variables(env))
	host.SMI = func(...string) ([]byte, error) { return []byte(output), nil }
	return host
}

func TestWSLOffersTheCardsThatNvidiaSMILists(t *testing.T) {
	const both = busy4090 + small3080
	s := FindGPUs(wsl(both, ""))
	if got := offered(s); got != "CUDA=GPU-aa CUDA=GPU-cc" || len(s.Working()) != 2 {
		t.Errorf("offered %q, of which %v work, want both cards", got, s.Working())
	}
	if got, want := s.EnvOf([]int{1}), variables("CUDA=GPU-cc"); !maps.Equal(got, want) {
		t.Errorf("EnvOf = %v, want %v", got, want)
	}
	if got, err := s.Read(t.Context(), prints(both)); err != nil || !strings.Contains(got.Model, "3080") {
		t.Errorf("Read = %+v, %v, want the smaller card", got, err)
	}
	if got := s.ModprobeArgs(); got != nil {
		t.Errorf("ModprobeArgs = %q, want none, because WSL has no such devices", got)
	}

	if got := offered(FindGPUs(wsl(both, "CUDA=GPU-c"))); got != "CUDA=GPU-c" {
		t.Errorf("with an inherited list: offered %q, want one card", got)
	}
	if got := offered(find(machine{"dev/dxg": ""}.files(), "")); got != "" {
		t.Errorf("without nvidia-smi: offered %q, want nothing", got)
	}
}

func TestOnlyWSLRunsNvidiaSMIToFindCards(t *testing.T) {
	host := system(bareHost.files(), nil)
	host.SMI = func(...string) ([]byte, error) { return []byte(idle4090), nil }
	if got := offered(FindGPUs(host)); got != "" {
		t.Errorf("offered %q without /dev/dxg, want nothing", got)
	}
}
