package host

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"

	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks/exec/rootfs"
	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// gpuForImage returns the files that a program in an image needs for the GPUs with these numbers.
// It looks for them each time, so it notices a driver that was upgraded meanwhile.
func gpuForImage(cfg *Config, gpus *facts.GPUs, numbers []int) (*sandbox.GPU, error) {
	devices, isNVIDIA, err := gpus.DevicesOf(numbers)
	if err != nil {
		return nil, fmt.Errorf("%w; hint: run the task without an image, and install its programs with -setup", err)
	}

	gpu := &sandbox.GPU{}
	user := rootfs.Owner(cfg.User)
	for _, device := range devices {
		if _, err := os.Stat(filepath.Join(Root, device)); err != nil {
			return nil, fmt.Errorf("this worker lacks /%s; hint: run as root there: nvidia-modprobe -u -c=0", device)
		}

		// Tasks that otherwise run as root run as nobody in an image, which Working hasn't checked.
		if user != cfg.User && isDenied(user, device) {
			return nil, fmt.Errorf("tasks in images run as %s, who may not open /%s; hint: start the agent with -run-as and a user who may", user.Name, device)
		}
		gpu.Devices = append(gpu.Devices, "/"+device)
	}
	if !isNVIDIA {
		return gpu, nil // ROCm's libraries don't depend on the kernel's version, so the image has its own
	}

	libraries, err := driverLibraries()
	if err != nil {
		return nil, err
	}

	gpu.Driver = map[string]string{}
	for name, file := range libraries {
		gpu.Driver[path.Join(sandbox.DriverLibraries, name)] = file
	}
	if smi, err := exec.LookPath("nvidia-smi"); err == nil {
		gpu.Driver[path.Join(sandbox.DriverPrograms, "nvidia-smi")] = smi
	}
	return gpu, nil
}
