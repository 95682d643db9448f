package facts

import "testing"

func TestSlurmAllocationBoundsFacts(t *testing.T) {
	t.Setenv(slurmCPUs, "1")
	t.Setenv("SLURM_MEM_PER_NODE", "10")

	if f := Collect(t.Context()); f.CPUs != 1 || f.Memory != 10<<20 {
		t.Errorf("Collect found %d CPUs and %d bytes; want 1 and 10 MiB", f.CPUs, f.Memory)
	}
}

func TestSlurmLimitsFollowEachMemoryOption(t *testing.T) {
	type env = map[string]string
	for name, c := range map[string]struct {
		env  env
		want limits
	}{
		"--mem":         {env{slurmCPUs: "4", "SLURM_MEM_PER_NODE": "100"}, limits{4, 100 << 20}},
		"--mem=0":       {env{slurmCPUs: "4", "SLURM_MEM_PER_NODE": "0"}, limits{4, 0}},
		"--mem-per-cpu": {env{slurmCPUs: "4", "SLURM_MEM_PER_CPU": "100"}, limits{4, 400 << 20}},
		"--mem-per-gpu": {env{slurmCPUs: "4", "SLURM_MEM_PER_GPU": "100", "SLURM_GPUS_ON_NODE": "2"}, limits{4, 200 << 20}},
		"login node":    {env{"SLURM_JOB_ID": "7", "SLURM_MEM_PER_NODE": "100"}, limits{}},
		"invalid count": {env{slurmCPUs: "-4"}, limits{}},

		"inherited --mem":         {env{slurmCPUs: "4", "SLURM_MEM_PER_NODE": "900", "SLURM_MEM_PER_CPU": "100"}, limits{4, 400 << 20}},
		"inherited --mem-per-cpu": {env{slurmCPUs: "4", "SLURM_MEM_PER_NODE": "100", "SLURM_MEM_PER_CPU": "900"}, limits{4, 100 << 20}},
	} {
		if got := slurmLimits(func(name string) string { return c.env[name] }); got != c.want {
			t.Errorf("%s: %+v; want %+v", name, got, c.want)
		}
	}
}

func TestSlurmAllocationOffersOnlyListedGPUs(t *testing.T) {
	env := map[string]string{slurmCPUs: "4"}
	files := bareHost.with(threeNVIDIA).files()

	gpus := FindGPUs(system(files, env))
	if len(gpus.Offered) != 0 {
		t.Errorf("without a list: %v; want no GPU", gpus.Offered)
	}

	gpus.Resize(1)
	if len(gpus.Offered) != 1 || gpus.Offered[0].Value != "GPU-aa" {
		t.Errorf("after Resize(1): %v; want the first GPU", gpus.Offered)
	}

	env[CUDADevices] = "1,2"
	if got := FindGPUs(system(files, env)).Offered; len(got) != 2 {
		t.Errorf("with a list of two: %v; want two GPUs", got)
	}
}
