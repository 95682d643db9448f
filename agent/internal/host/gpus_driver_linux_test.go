package host

import (
	"debug/elf"
	"encoding/binary"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// library returns an empty shared library.
func library(class elf.Class) *fstest.MapFile {
	ident := [elf.EI_NIDENT]byte{0x7f, 'E', 'L', 'F', byte(class), byte(elf.ELFDATA2LSB), byte(elf.EV_CURRENT)}
	var header any = elf.Header64{Ident: ident, Version: uint32(elf.EV_CURRENT)}
	if class == elf.ELFCLASS32 {
		header = elf.Header32{Ident: ident, Version: uint32(elf.EV_CURRENT)}
	}

	data, _ := binary.Append(nil, binary.LittleEndian, header) // both have a fixed size
	return &fstest.MapFile{Data: data}
}

func link(target string) *fstest.MapFile {
	return &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte(target)}
}

// useCache makes the loader's cache list these files in Root until the test ends.
func useCache(t *testing.T, files ...string) {
	output := "9 libs found in cache `/etc/ld.so.cache'\n"
	for _, file := range files {
		output += "\t" + filepath.Base(file) + " (libc6,x86-64) => " + filepath.Join(Root, file) + "\n"
	}

	old := ldconfig
	ldconfig = func() []byte { return []byte(output) }
	t.Cleanup(func() { ldconfig = old })
}

// debian returns a host whose driver is spread over directories, beside libraries that aren't the driver's.
func debian() fstest.MapFS {
	return fstest.MapFS{
		"proc/driver/nvidia/version":            {Data: []byte("NVRM version: NVIDIA UNIX x86_64 Kernel Module  535.1  Tue Mar  5 22:20:52 UTC 2024\n")},
		"proc/driver/nvidia/gpus/0/information": {Data: []byte("GPU UUID: \t GPU-aa\nDevice Minor: \t 3\n")},
		"dev/nvidiactl":                         {},
		"dev/nvidia-uvm":                        {},
		"dev/nvidia3":                           {},
		"bin/nvidia-smi":                        {Mode: 0o755},

		"lib/libcuda.so.1":             link("current/libcuda.so.535.1"),
		"lib/current/libcuda.so.535.1": library(elf.ELFCLASS64),
		"lib/libnvidia-nvvm.so.535.1":  library(elf.ELFCLASS64),

		"lib/libGL.so.1":            link("libGL.so.535.1"),
		"lib/libGL.so.535.1":        library(elf.ELFCLASS64),
		"lib/libcudart.so.12":       library(elf.ELFCLASS64),
		"lib/libnvidia-ml.so.470.2": library(elf.ELFCLASS64),
		"lib32/libcuda.so.1":        link("libcuda.so.535.1"),
		"lib32/libcuda.so.535.1":    library(elf.ELFCLASS32),
		"stubs/libcuda.so.1":        library(elf.ELFCLASS64),
	}
}

func TestImageGetsOnlyTheRunningDriver(t *testing.T) {
	cfg, _ := useRoot(t, debian())
	useCache(t, "lib32/libcuda.so.1", "lib/libcuda.so.1", "lib/libGL.so.1")
	t.Setenv(libraryPath, filepath.Join(Root, "stubs"))
	t.Setenv("PATH", filepath.Join(Root, "bin"))
	os.Chmod(filepath.Dir(Root), 0o755) // for the user of images
	gpus := findGPUs(t.Context(), cfg)

	gpu, err := gpuForImage(cfg, gpus, []int{0})
	if err != nil {
		t.Fatal(err)
	}

	root, _ := filepath.EvalSymlinks(Root)
	want := map[string]string{
		sandbox.DriverLibraries + "/libcuda.so.1":            root + "/lib/current/libcuda.so.535.1",
		sandbox.DriverLibraries + "/libcuda.so.535.1":        root + "/lib/current/libcuda.so.535.1",
		sandbox.DriverLibraries + "/libnvidia-nvvm.so.535.1": root + "/lib/libnvidia-nvvm.so.535.1",
		sandbox.DriverPrograms + "/nvidia-smi":               Root + "/bin/nvidia-smi",
	}
	if !maps.Equal(gpu.Driver, want) || !slices.Contains(gpu.Devices, "/dev/nvidia3") {
		t.Errorf("the image gets %v and %v, want /dev/nvidia3 and %v", gpu.Devices, gpu.Driver, want)
	}

	os.Remove(filepath.Join(Root, "lib/current/libcuda.so.535.1"))
	if _, err := gpuForImage(cfg, gpus, []int{0}); err == nil || !strings.Contains(err.Error(), "reboot") {
		t.Errorf("after an upgrade of the driver: %v, want advice to reboot", err)
	}
}

func TestTasksFindADriverThatOnlyTheLibraryPathLists(t *testing.T) {
	cfg, _ := useRoot(t, debian())
	t.Setenv(libraryPath, Root+"/stubs:"+Root+"/lib")

	useCache(t)
	if got, want := taskEnv(cfg)[libraryPath], Root+"/lib"; got != want {
		t.Errorf("tasks get %q, want only the driver's directory %q", got, want)
	}

	useCache(t, "lib/libcuda.so.1")
	if got, isSet := taskEnv(cfg)[libraryPath]; isSet {
		t.Errorf("tasks get %q, although the loader's cache has the driver", got)
	}
}
