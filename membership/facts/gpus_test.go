package facts

import (
	"fmt"
	"io/fs"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// machine has the files of a host, by their names.
type machine map[string]string

func (m machine) files() fstest.MapFS {
	files := fstest.MapFS{}
	for name, text := range m {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return files
}

func (m machine) with(parts ...machine) machine {
	all := maps.Clone(m)
	for _, p := range parts {
		maps.Copy(all, p)
	}
	return all
}

func cardFile(minor int) string {
	return fmt.Sprintf("proc/driver/nvidia/gpus/0000:0%d:00.0/information", minor)
}

func nvidia(uuid string, minor int, excluded string) machine {
	const format = "Model: \t\t Tesla T4\nGPU UUID: \t %s\nDevice Minor: \t %d\nGPU Excluded:\t %s\n"
	return machine{cardFile(minor): fmt.Sprintf(format, uuid, minor, excluded)}
}

// amd returns a processor, and a GPU for each text with properties.
func amd(properties ...string) machine {
	const name = "sys/class/kfd/kfd/topology/nodes/%d/properties"
	m := machine{fmt.Sprintf(name, 0): "cpu_cores_count 16\nsimd_count 0\n"}
	for n, p := range properties {
		m[fmt.Sprintf(name, n+1)] = fmt.Sprintf("%s\ndrm_render_minor %d\n", p, 128+n)
	}
	return m
}

const (
	instinct    = "simd_count 416\ngfx_target_version 90010"
	smallRyzen  = "simd_count 4"
	laptopRyzen = "simd_count 24\ngfx_target_version 110003"
)

var (
	bareHost  = machine{"proc/self/mounts": "udev /dev devtmpfs rw 0 0\ntmpfs /dev/shm tmpfs rw 0 0\n"}
	container = machine{"proc/self/mounts": "udev /dev devtmpfs rw 0 0\ntmpfs /dev tmpfs rw 0 0\n"}

	oneNVIDIA   = nvidia("GPU-aa", 0, "No")
	threeNVIDIA = oneNVIDIA.with(nvidia("GPU-bb", 1, "No"), nvidia("GPU-cc", 2, "No"))
	threeAMD    = amd(instinct, instinct, instinct)
)

// shortNames abbreviates the variables in the tables of tests.
var shortNames = map[string]string{"CUDA": CUDADevices, "ROCR": ROCmDevices, "HIP": hipDevices, "OPENCL": openCLDevices, "ORDER": cudaOrder}

// variables parses a text such as "CUDA=0,1 ROCR=".
func variables(text string) map[string]string {
	env := map[string]string{}
	for entry := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(entry, "=")
		env[shortNames[name]] = value
	}
	return env
}

// system returns a host whose devices are open to everybody, and that has no nvidia-smi.
func system(files fs.FS, env map[string]string) System {
	return System{
		Root: files,
		LookupEnv: func(name string) (string, bool) {
			value, isSet := env[name]
			return value, isSet
		},
		Denies: func(string) bool { return false },
		SMI:    func(...string) ([]byte, error) { return nil, exec.ErrNotFound },
	}
}

func find(files fs.FS, env string) *GPUs { return FindGPUs(system(files, variables(env))) }

// offered returns a text such as "CUDA=0 ROCR=1".
func offered(s *GPUs) string {
	var all []string
	for _, g := range s.Offered {
		all = append(all, strings.TrimSuffix(g.Variable, "_VISIBLE_DEVICES")+"="+g.Value)
	}
	return strings.Join(all, " ")
}

func TestGPUsAreFoundInFilesOfDrivers(t *testing.T) {
	for _, c := range []struct {
		name string
		host machine
		want string
	}{
		{"none", bareHost, ""},
		{"NVIDIA before the first use of a device", bareHost.with(threeNVIDIA), "CUDA=GPU-aa CUDA=GPU-bb CUDA=GPU-cc"},
		{"UUID not known yet", bareHost.with(nvidia("GPU-????", 0, "No")), "CUDA=0"},
		{"excluded", bareHost.with(threeNVIDIA, nvidia("GPU-aa", 0, "Yes")), "CUDA=GPU-bb CUDA=GPU-cc"},
		{"AMD", bareHost.with(threeAMD), "ROCR=0 ROCR=1 ROCR=2"},
		{"cards of both", bareHost.with(oneNVIDIA, amd(instinct)), "CUDA=GPU-aa ROCR=0"},

		{"container with one device", container.with(threeNVIDIA, machine{"dev/nvidia1": ""}), "CUDA=GPU-bb"},
		{"container with one device of AMD", container.with(threeAMD, machine{"dev/kfd": "", "dev/dri/renderD130": ""}), "ROCR=0"},
		{"container that can only render", container.with(threeAMD, machine{"dev/dri/renderD130": ""}), ""},
		{"container without a device", container.with(threeNVIDIA, threeAMD), ""},

		{"NVIDIA in a Ryzen", bareHost.with(oneNVIDIA, amd(smallRyzen)), "CUDA=GPU-aa"},
		{"NVIDIA in a laptop", bareHost.with(oneNVIDIA, amd(laptopRyzen)), "CUDA=GPU-aa"},
		{"NVIDIA in an old Ryzen", bareHost.with(oneNVIDIA, amd("cpu_cores_count 8\nsimd_count 44")), "CUDA=GPU-aa"},
		{"AMD in a Ryzen", bareHost.with(amd(smallRyzen, instinct)), "ROCR=1"},
		{"Ryzen alone", bareHost.with(amd(laptopRyzen)), "ROCR=0"},
	} {
		s := find(c.host.files(), "")
		if got := offered(s); got != c.want {
			t.Errorf("%s: offered %q, want %q", c.name, got, c.want)
		}
		if got := s.Working(); len(got) != len(s.Offered) {
			t.Errorf("%s: Working = %v, want all", c.name, got)
		}
	}
}

func TestInheritedVariablesBoundGPUs(t *testing.T) {
	for _, c := range []struct {
		host      machine
		env, want string
	}{
		{threeNVIDIA, "CUDA=2,1", "CUDA=2 CUDA=1"},
		{threeNVIDIA, "CUDA=GPU-c,GPU-aa", "CUDA=GPU-c CUDA=GPU-aa"},
		{threeNVIDIA, "CUDA=MIG-12,MIG-34", "CUDA=MIG-12 CUDA=MIG-34"},
		{threeNVIDIA, "CUDA=1,1", "CUDA=1"},
		{threeNVIDIA, "CUDA=1,3,0", "CUDA=1"},
		{threeNVIDIA, "CUDA=0,-1,2", "CUDA=0"},
		{threeNVIDIA, "CUDA=GPU-dd", ""},
		{threeNVIDIA, "CUDA=NoDevFiles", ""},
		{threeNVIDIA, "CUDA=", ""},
		{nvidia("GPU-????", 0, "No"), "CUDA=GPU-dd", "CUDA=GPU-dd"},
		{oneNVIDIA, "ROCR= HIP=", "CUDA=GPU-aa"},
		{nil, "CUDA=0,MIG-12", ""},

		{threeAMD, "ROCR=2,0", "ROCR=2 ROCR=0"},
		{threeAMD, "ROCR=GPU-12ab", "ROCR=GPU-12ab"},
		{threeAMD, "ROCR=", ""},
		{threeAMD, "HIP=1", "ROCR=1"},
		{threeAMD, "CUDA=2", "ROCR=2"},
		{threeAMD, "CUDA=", ""},
		{threeAMD, "OPENCL=1,7", "ROCR=1"},
		{threeAMD, "HIP=1 CUDA=2", "ROCR=1"},
		{threeAMD, "ROCR=1,2 HIP=1", "ROCR=2"},
		{threeAMD, "ROCR=1,2 CUDA=1,2 OPENCL=1,2", "ROCR=1 ROCR=2"},

		{oneNVIDIA.with(amd(smallRyzen)), "CUDA=0 ROCR=0", "CUDA=0"},
		{amd(smallRyzen, instinct), "ROCR=0", "ROCR=0"},
	} {
		s := find(bareHost.with(c.host).files(), c.env)
		if got := offered(s); got != c.want {
			t.Errorf("with %s: offered %q, want %q", c.env, got, c.want)
		}
		if got := s.Working(); len(got) != len(s.Offered) {
			t.Errorf("with %s: Working = %v, want all", c.env, got)
		}
	}
}

func TestResizeStaysWithinInheritedVariables(t *testing.T) {
	for _, c := range []struct {
		host machine
		env  string
		n    int
		want string
	}{
		{threeNVIDIA, "", 0, ""},
		{threeNVIDIA, "", 1, "CUDA=GPU-aa"},
		{oneNVIDIA, "", 2, "CUDA=GPU-aa CUDA=GPU-aa"},
		{threeNVIDIA, "", 4, "CUDA=GPU-aa CUDA=GPU-bb CUDA=GPU-cc CUDA=GPU-aa"},
		{oneNVIDIA.with(amd(smallRyzen)), "", 1, "CUDA=GPU-aa"},
		{oneNVIDIA.with(amd(smallRyzen)), "", 2, "CUDA=GPU-aa CUDA=GPU-aa"},
		{amd(laptopRyzen), "", 2, "ROCR=0 ROCR=0"},
		{nil, "ORDER=PCI_BUS_ID", 2, "CUDA=0 CUDA=1"},
		{nil, "CUDA=2,3", 4, "CUDA=2 CUDA=3"},
		{nil, "CUDA=", 1, ""},
		{threeNVIDIA, "CUDA=2", 3, "CUDA=2 CUDA=2 CUDA=2"},
		{threeAMD, "CUDA=2", 3, "ROCR=2 ROCR=2 ROCR=2"},
		{threeAMD, "ROCR=2", 3, "ROCR=2 ROCR=2 ROCR=2"},
	} {
		s := find(bareHost.with(c.host).files(), c.env)
		s.Resize(c.n)
		if got := offered(s); got != c.want {
			t.Errorf("Resize(%d) with %q: offered %q, want %q", c.n, c.env, got, c.want)
		}
	}
}

func TestProgramSeesExactlyItsGPUs(t *testing.T) {
	both := oneNVIDIA.with(threeAMD)
	for _, c := range []struct {
		name    string
		host    machine
		env     string
		numbers []int
		want    string
	}{
		{"NVIDIA", threeNVIDIA, "", []int{0, 2}, "CUDA=GPU-aa,GPU-cc"},
		{"one UUID is unknown", threeNVIDIA.with(nvidia("GPU-????", 1, "No")), "ORDER=FASTEST_FIRST", []int{0, 1}, "CUDA=0,1 ORDER=PCI_BUS_ID"},
		{"inherited UUIDs stay", threeNVIDIA.with(nvidia("GPU-????", 1, "No")), "CUDA=GPU-cc", []int{0}, "CUDA=GPU-cc"},
		{"numbers keep their meaning", threeNVIDIA, "CUDA=1,2 ORDER=PCI_BUS_ID", []int{1}, "CUDA=2 ORDER=PCI_BUS_ID"},
		{"AMD gets a second list for Ray", threeAMD, "CUDA=1,2", []int{1}, "ROCR=2 HIP=0"},
		{"NVIDIA beside AMD", both, "", []int{0}, "CUDA=GPU-aa ROCR= HIP="},
		{"AMD beside NVIDIA", both, "", []int{2, 3}, "CUDA= ROCR=1,2 HIP=0,1"},
		{"both", both, "", []int{0, 3}, "CUDA=GPU-aa ROCR=2 HIP=0"},
	} {
		got := find(bareHost.with(c.host).files(), c.env).EnvOf(c.numbers)
		if !maps.Equal(got, variables(c.want)) {
			t.Errorf("%s: EnvOf(%v) = %v, want %s", c.name, c.numbers, got, c.want)
		}
	}
}

func TestFailedGPUDoesNotWork(t *testing.T) {
	files := bareHost.with(threeNVIDIA).files()
	s := find(files, "")

	delete(files, cardFile(0))
	maps.Copy(files, nvidia("GPU-????", 2, "No").files())

	if got := s.Working(); !slices.Equal(got, []int{1}) {
		t.Errorf("Working = %v, want only the GPU with a file and a UUID", got)
	}
}

// countingFS counts how often each file is opened.
type countingFS struct {
	files  fs.FS
	opened map[string]int
}

func (c countingFS) Open(name string) (fs.File, error) {
	c.opened[name]++
	return c.files.Open(name)
}

func TestCheckDoesNotWakeSleepingGPU(t *testing.T) {
	files := bareHost.with(oneNVIDIA).files()
	root := countingFS{files: files, opened: map[string]int{}}
	s := find(root, "")

	for _, step := range []struct {
		uuid, state    string
		reads, working int
	}{
		{"GPU-aa", "suspended", 0, 1},
		{"GPU-aa", "suspending", 0, 1},
		{"GPU-????", "active", 1, 0},
		{"GPU-????", "suspended", 0, 0}, // the failure is remembered
		{"GPU-aa", "active", 1, 1},
	} {
		power := machine{"sys/bus/pci/devices/0000:00:00.0/power/runtime_status": step.state + "\n"}
		maps.Copy(files, power.with(nvidia(step.uuid, 0, "No")).files())
		clear(root.opened)

		working := len(s.Working())
		if reads := root.opened[cardFile(0)]; reads != step.reads || working != step.working {
			t.Errorf("%+v: %d reads, %d GPUs work", step, reads, working)
		}
	}
}

func TestRepeatedCardIsSeenOnceAndFailsAsAWhole(t *testing.T) {
	files := bareHost.with(oneNVIDIA, amd(instinct)).files()
	s := find(files, "")
	s.Resize(4)

	if got, want := s.Cards(), []string{"0", "amd0", "0", "amd0"}; !slices.Equal(got, want) {
		t.Errorf("Cards = %q, want %q", got, want)
	}
	if got, want := s.EnvOf([]int{0, 1, 2, 3}), variables("CUDA=GPU-aa ROCR=0 HIP=0"); !maps.Equal(got, want) {
		t.Errorf("EnvOf all = %v, want %v", got, want)
	}

	delete(files, cardFile(0))
	if got := s.Working(); !slices.Equal(got, []int{1, 3}) {
		t.Errorf("Working = %v, want only the GPUs of the remaining card", got)
	}
}
