package facts

import (
	"math"
	"os"
	"strconv"
)

// slurmCPUs is a variable that Slurm sets only on the nodes of an allocation. SLURM_JOB_ID wouldn't
// do, because it is also set in salloc's shell on a login node.
const slurmCPUs = "SLURM_CPUS_ON_NODE"

// InSlurm reports whether this process runs on a node that Slurm has allocated to it.
func InSlurm() bool { return inSlurm(os.LookupEnv) }

func inSlurm(lookupEnv func(string) (string, bool)) bool {
	cpus, _ := lookupEnv(slurmCPUs)
	return cpus != ""
}

// slurmLimits returns the share of this node that Slurm has allocated. Not every cluster enforces it with a cgroup.
func slurmLimits(getenv func(string) string) limits {
	number := func(name string) uint64 {
		n, err := strconv.ParseUint(getenv(name), 10, 31)
		if err != nil {
			return 0
		}
		return n
	}

	cpus := number(slurmCPUs)
	if cpus == 0 {
		return limits{}
	}

	// Slurm sets one of these, and any other is inherited from an enclosing allocation. The variables do not say
	// which, but the lowest cannot exceed this allocation.
	mebibytes := number("SLURM_MEM_PER_NODE")
	mebibytes = lower(mebibytes, number("SLURM_MEM_PER_CPU")*cpus)
	mebibytes = lower(mebibytes, number("SLURM_MEM_PER_GPU")*number("SLURM_GPUS_ON_NODE"))
	if mebibytes > math.MaxUint64>>20 { // more than any host has
		mebibytes = 0
	}
	return limits{cpus: float64(cpus), memory: mebibytes << 20}
}
