package environment_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/tasks/execution"
)

// compile imitates the compilers of kernels. It prints how many of them find what an earlier task has left.
// Like Triton, each stores its absolute path.
const compile = `n=0
for dir in ${TORCHINDUCTOR_CACHE_DIR:-$TMPDIR/i} ${TRITON_CACHE_DIR:-~/t} ${CUPY_CACHE_DIR:-~/c} ${CUDA_CACHE_PATH:-~/n}; do
	if [ -e $dir ] && read was <$dir && [ $was = $dir ]; then n=$((n + 1)); fi
	echo $dir >$dir || exit
done
echo $n`

func TestCompiledKernelsOutlastATask(t *testing.T) {
	withGPU := func(a *execution.Attempt) {
		a.Task.Project = nil
		a.GPUs = []int{0}
	}

	onAllWorkers(t, func(t *testing.T, w *projectWorker) {
		// The shell can't make directories as the real tools do, and an entry without one counts as empty.
		addDirectory := func() {
			entries, _ := filepath.Glob(w.state + "/homes/*/kept")
			for _, kept := range entries {
				os.MkdirAll(kept+"/some/files", 0o755)
			}
		}

		for _, step := range []struct {
			name string
			edit func(*execution.Attempt)
			want string
		}{
			{"first task of a project", func(*execution.Attempt) {}, "0"},
			{"second task", func(*execution.Attempt) {}, "4"},
			{"another project", func(a *execution.Attempt) { a.Task.Project.Path += "2" }, "0"},
			{"own place", func(a *execution.Attempt) {
				a.Task.Env = map[string]string{"TRITON_HOME": "/x", "CUDA_CACHE_PATH": "own"}
			}, "2"},
			{"first task with a GPU and no project", withGPU, "0"},
			{"second such task", withGPU, "4"},
			{"another GPU", func(a *execution.Attempt) { withGPU(a); a.GPUs = []int{1} }, "0"},
			{"another owner", func(a *execution.Attempt) { withGPU(a); a.Task.Owner = "bob" }, "0"},
			{"neither", func(a *execution.Attempt) { a.Task.Project = nil }, "0"},
		} {
			a := w.attempt(compile)
			step.edit(a)
			if got, _ := w.run(a, addDirectory); got != step.want {
				t.Errorf("%s: %s caches have their kernels, want %s", step.name, got, step.want)
			}
		}
	})
}

func TestKernelsOfASetupStayInUse(t *testing.T) {
	for _, mounts := range []bool{false, true} {
		w := newProjectWorker(t, workerKind{mounts: mounts, setup: "mkdir -p ~/.triton/cache && echo warm >~/.triton/cache/k"})
		w.want(`cat ${TRITON_CACHE_DIR:-~/.triton/cache}/k`, "warm")
	}
}
