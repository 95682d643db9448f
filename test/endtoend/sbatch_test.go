//go:build integration && linux

package endtoend

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// sbatchStubs stand for the programs that worker.sbatch calls. test/suites/slurm.sh has the real ones.
var sbatchStubs = map[string]string{
	"scagent":  `if [ "$1" = config ]; then echo "$CONFIG"; else printf '%s\n' "$@"; env; fi`,
	"scontrol": `echo "JobId=1 $JOB Features=(null)"`,
	"sleep":    `true`, // it would keep the output open
}

// runSbatch runs worker.sbatch, and returns the arguments and the variables of its agent, one a line.
func runSbatch(t *testing.T, env ...string) string {
	t.Helper()

	dir := t.TempDir()
	for name, script := range sbatchStubs {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	cmd := exec.Command("bash", "../../docs/deploy/worker.sbatch", "127.0.0.1", os.DevNull)
	cmd.Env = append(env, "PATH="+dir+":"+os.Getenv("PATH"), "SLURMD_NODENAME=node", "SLURM_JOB_ID=1")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("worker.sbatch: %v\n%s", err, out)
	}
	return string(out)
}

func TestSbatchPassesVariablesOfModules(t *testing.T) {
	for entry, want := range map[string]bool{
		"LD_LIBRARY_PATH=/opt/lib":      true,
		"JAVA_HOME=/opt/java":           true,
		"OMPI_MCA_btl=self,tcp":         true,
		"LM_LICENSE_FILE=27000@server":  true,
		"TOKENIZERS_PARALLELISM=0":      true,
		"HOME=/home/me":                 false,
		"SCAGENT_SLOTS=1":               false,
		"SLURM_CPUS_ON_NODE=8":          false,
		"OMP_NUM_THREADS=8":             false,
		"CUDA_VISIBLE_DEVICES=0,1":      false,
		"HF_TOKEN=x":                    false,
		"OPENAI_API_KEY=x":              false,
		"PGPASSWORD=x":                  false,
		"https_proxy=me:x@proxy":        false,
		"PIP_INDEX_URL=https://x@index": false,
		"BASH_FUNC_module%%=() { :; }":  false,
	} {
		name, _, _ := strings.Cut(entry, "=")
		if got := strings.Contains(runSbatch(t, entry), "-task-env\n"+name+"\n"); got != want {
			t.Errorf("tasks get %s: %v; want %v", entry, got, want)
		}
	}
}

func TestSbatchKeepsConfiguredTaskEnv(t *testing.T) {
	if got := runSbatch(t, `CONFIG="task-env": "environment SCAGENT_TASK_ENV"`); strings.Contains(got, "-task-env\n") {
		t.Errorf("the agent got:\n%s\nwant no -task-env, which would replace the configured list", got)
	}
}

func TestSbatchDropsInheritedMemory(t *testing.T) {
	variable := regexp.MustCompile(`SLURM_MEM_\w+`)

	for job, want := range map[string]string{
		"MinMemoryNode=300M":                      "SLURM_MEM_PER_NODE",
		"MinMemoryCPU=200M":                       "SLURM_MEM_PER_CPU",
		"MinMemoryNode=0 MemPerTres=gres:gpu:100": "SLURM_MEM_PER_GPU",
		"MinMemoryNode=0":                         "",
	} {
		out := runSbatch(t, "JOB="+job, "SLURM_MEM_PER_NODE=1", "SLURM_MEM_PER_CPU=1", "SLURM_MEM_PER_GPU=1")
		if got := strings.Join(variable.FindAllString(out, -1), " "); got != want {
			t.Errorf("with %s, the agent has %q; want %q", job, got, want)
		}
	}
}
