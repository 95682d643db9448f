package environment_test

import (
	"archive/tar"
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// newGPUWorker returns a worker for images, whose driver has one library.
func newGPUWorker(t *testing.T, setup string) *projectWorker {
	w := newProjectWorker(t, workerKind{mounts: true, image: true, setup: setup})

	library := filepath.Join(t.TempDir(), "libcuda.so.580.1")
	if err := os.WriteFile(library, []byte("driver\n"), 0o666); err != nil {
		t.Fatal(err)
	}
	w.gpu = &sandbox.GPU{Driver: map[string]string{sandbox.DriverLibraries + "/libcuda.so.1": library}}
	return w
}

func (w *projectWorker) withGPU(line string) *tasks.Attempt {
	a := w.attempt(line)
	a.GPUs = []int{0}
	return a
}

// loadDriver prints the driver that a program would load, or "none".
const loadDriver = `read driver <"${LD_LIBRARY_PATH%%:*}/libcuda.so.1"; echo ${driver:-none}`

func TestImageWithAGPUGetsTheDriver(t *testing.T) {
	w := newGPUWorker(t, "")

	a := w.withGPU(loadDriver + `; echo $LD_LIBRARY_PATH ${PATH%%:*}; (echo >/usr/local/nvidia/lib64/libcuda.so.1) || echo read-only`)
	a.Task.Env = map[string]string{"LD_LIBRARY_PATH": "/own"}
	const want = "driver /usr/local/nvidia/lib64:/own /usr/local/nvidia/bin read-only"
	if got, _ := w.run(a, func() {}); got != want {
		t.Errorf("the task prints %q, want %q", got, want)
	}

	w.want(loadDriver+`; echo /usr/local/*`, "none /usr/local/*")
}

func TestImageWithAGPUGetsItsDevices(t *testing.T) {
	// Any file below /dev can stand for a card.
	dir, err := os.MkdirTemp("/dev/shm", "cards")
	if err != nil {
		t.Skip(err)
	}
	defer os.RemoveAll(dir)
	for _, name := range []string{"card0", "card1"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(name+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	w := newGPUWorker(t, "")
	w.gpu.Devices = []string{dir + "/card1"}
	if got, _ := w.run(w.withGPU(`for f in `+dir+`/*; do read card <$f; echo $card; done`), func() {}); got != "card1" {
		t.Errorf("the task has %q, want only its own card", got)
	}
}

func TestSetupSeesTheDriverButDoesNotKeepIt(t *testing.T) {
	w := newGPUWorker(t, `{ `+loadDriver+`; } >/seen`)
	const line = `read seen </seen; echo $seen; ` + loadDriver

	// A setup that found no driver may have installed builds for the CPU.
	w.want(line, "none none")
	if got, _ := w.run(w.withGPU(line), func() {}); got != "driver driver" {
		t.Errorf("with a GPU, the setup and the task load %q, want the driver", got)
	}

	filepath.WalkDir(w.state+"/env", func(path string, _ fs.DirEntry, _ error) error {
		if strings.Contains(path, "/nvidia/") {
			t.Errorf("the setup's layer contains %s", path)
		}
		return nil
	})
}

func TestImageThatCannotUseTheGPUIsRefused(t *testing.T) {
	var alpine bytes.Buffer
	archive := tar.NewWriter(&alpine)
	archive.WriteHeader(&tar.Header{Name: "lib/ld-musl-x86_64.so.1", Mode: 0o755})
	archive.Close()

	for want, edit := range map[string]func(*projectWorker){
		"needs glibc":      func(w *projectWorker) { w.layer = alpine.Bytes() },
		"divided with MIG": func(w *projectWorker) { w.gpuErr = errors.New("divided with MIG") },
	} {
		w := newGPUWorker(t, "")
		edit(w)
		if out := w.outcome(w.withGPU("true"), func() {}); out.Code != tasks.SetupFailed || !strings.Contains(out.Text, want) {
			t.Errorf("the task ends with %v: %s, want a failed setup: %s", out.Code, out.Text, want)
		}
	}
}
