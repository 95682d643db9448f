package facts

import (
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/scagent/scagent/test/harness/bounds"
)

// FuzzSlurmLimits checks that a limit of memory is exact or absent.
func FuzzSlurmLimits(f *testing.F) {
	f.Add("4", "2048")
	f.Add("2(x3)", "-1")
	f.Add("16385", "1073741824")

	f.Fuzz(func(t *testing.T, cpus, perCPU string) {
		env := map[string]string{slurmCPUs: cpus, "SLURM_MEM_PER_CPU": perCPU}
		got := slurmLimits(func(name string) string { return env[name] })
		if got.memory == 0 {
			return
		}

		want, ok := new(big.Int).SetString(perCPU, 10)
		if !ok {
			t.Fatalf("%q counts as a number", perCPU)
		}
		want.Mul(want, big.NewInt(int64(got.cpus)<<20))
		if want.String() != fmt.Sprint(got.memory) {
			t.Errorf("memory of %v = %d, want %v", env, got.memory, want)
		}
	})
}

// FuzzGPULists checks that a list selects the same GPUs again after it was passed on to a task.
func FuzzGPULists(f *testing.F) {
	f.Add("1, 0,1,-1,2")
	f.Add("GPU-b,MIG-x,7")

	f.Fuzz(func(t *testing.T, list string) {
		bounds.Input(t, list)
		defer bounds.Check(t)()

		all := []GPU{{Variable: CUDADevices, Value: "GPU-aa"}, {Variable: CUDADevices, Value: "GPU-bb"}}
		selected := selectGPUs(all, list)
		var values []string
		for _, g := range selected {
			values = append(values, g.Value)
		}

		if again := selectGPUs(all, strings.Join(values, ",")); !reflect.DeepEqual(again, selected) {
			t.Errorf("%q selects %v, and then %v", list, selected, again)
		}
		if n := len(selectAgain(all, list)); n > len(selected) {
			t.Errorf("%q selects %d GPUs by number, of %d", list, n, len(selected))
		}
	})
}

// FuzzKernelFiles checks that a list can name each GPU in the file of a driver, and that a mount survives a round trip.
func FuzzKernelFiles(f *testing.F) {
	f.Add("simd_count 256\ndrm_render_minor 0\ngfx_target_version 100303\n")
	f.Add("GPU UUID: \t GPU-12ab-34\nGPU Excluded:\t No\n")
	f.Add("30 23 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw\n")

	f.Fuzz(func(t *testing.T, content string) {
		bounds.Input(t, content)
		defer bounds.Check(t)()

		root := fstest.MapFS{
			"sys/class/kfd/kfd/topology/nodes/0/properties": {Data: []byte(content)},
			"proc/driver/nvidia/gpus/0/information":         {Data: []byte(content)},
		}
		for _, g := range append(amdGPUs(root), nvidiaGPUs(root)...) {
			if !slices.Equal(entriesOf(g.Value), []string{g.Value}) {
				t.Errorf("%q is not one entry of a list of GPUs", g.Value)
			}
		}

		m, ok := parseMount(content)
		again, _ := parseMount(fmt.Sprintf("1 2 0:3\t%s\t%s\trw - %s none %s", m.root, m.point, m.fsType, m.options))
		if ok && again != m {
			t.Errorf("%+v came back as %+v", m, again)
		}
	})
}
