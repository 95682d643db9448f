package facts

import (
	"fmt"
	"testing"
	"testing/fstest"
)

func nvidia(uuid string, minor int, excluded string) string {
	return fmt.Sprintf("Model: \t\t Tesla T4\nGPU UUID: \t %s\nDevice Minor: \t %d\nGPU Excluded:\t %s\n", uuid, minor, excluded)
}

func filesOf(texts map[string]string) fstest.MapFS {
	files := fstest.MapFS{}
	for name, text := range texts {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return files
}

const (
	firstCard  = "proc/driver/nvidia/gpus/0000:01:00.0/information"
	secondCard = "proc/driver/nvidia/gpus/0000:02:00.0/information"
	amdNodes   = "sys/class/kfd/kfd/topology/nodes/"
)

func TestGPUsAreFoundInFilesOfDrivers(t *testing.T) {
	a, b := nvidia("GPU-aa", 0, "No"), nvidia("GPU-bb", 1, "No")
	for _, c := range []struct {
		name  string
		files map[string]string
		want  string
	}{
		{"none", nil, ""},
		{"NVIDIA", map[string]string{firstCard: a, secondCard: b}, "0 CUDA_VISIBLE_DEVICES=GPU-aa;1 CUDA_VISIBLE_DEVICES=GPU-bb;"},
		{"UUID not known yet", map[string]string{firstCard: nvidia("GPU-????", 0, "No")}, "0 CUDA_VISIBLE_DEVICES=0;"},
		{"excluded", map[string]string{firstCard: nvidia("GPU-aa", 0, "Yes"), secondCard: b}, "0 CUDA_VISIBLE_DEVICES=GPU-bb;"},
		{"container with one device", map[string]string{firstCard: a, secondCard: b, "dev/nvidia1": ""}, "0 CUDA_VISIBLE_DEVICES=GPU-bb;"},
		{"AMD", map[string]string{
			amdNodes + "0/properties": "cpu_cores_count 16\nsimd_count 0\n",
			amdNodes + "1/properties": "cpu_cores_count 0\nsimd_count 416\n",
			amdNodes + "2/properties": "cpu_cores_count 0\nsimd_count 416\n",
		}, "0 ROCR_VISIBLE_DEVICES=0;1 ROCR_VISIBLE_DEVICES=1;"},
	} {
		got, files := "", filesOf(c.files)
		for _, g := range GPUs(files) {
			got += fmt.Sprintf("%d %s=%s;", g.Number, g.Variable, g.Value)
			if !g.Works(files) {
				t.Errorf("%s: GPU %d does not work", c.name, g.Number)
			}
		}
		if got != c.want {
			t.Errorf("%s: GPUs = %q, want %q", c.name, got, c.want)
		}
	}
}

func TestFailedGPUDoesNotWork(t *testing.T) {
	gpus := GPUs(filesOf(map[string]string{firstCard: nvidia("GPU-aa", 0, "No")}))
	for name, files := range map[string]map[string]string{"no file": nil, "no UUID": {firstCard: nvidia("GPU-????", 0, "No")}} {
		if gpus[0].Works(filesOf(files)) {
			t.Errorf("%s: Works = true", name)
		}
	}
}
