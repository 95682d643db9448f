package sandbox

// The paths of the driver's files in an image. NVIDIA's own images already search these directories.
const (
	driverDir       = "/usr/local/nvidia"
	DriverLibraries = driverDir + "/lib64"
	DriverPrograms  = driverDir + "/bin"
)

// GPU lists the host's files with which a program in an image uses graphics cards. They are all
// mounts, so Image.Upper gets none of them.
type GPU struct {
	// Devices are files below /dev. They have the same paths in the image.
	Devices []string

	// Driver maps paths in DriverLibraries and DriverPrograms to files of the host, which are
	// mounted there read-only. These directories then contain nothing else.
	Driver map[string]string
}

// HasDriver reports whether the image gets files of the driver. g may be nil.
func (g *GPU) HasDriver() bool { return g != nil && len(g.Driver) > 0 }

// GPUFailure wraps the reason why an image can't use a GPU.
func GPUFailure(err error) *HostDirError { return (&HostDir{Name: "the GPU"}).Failure(err) }
