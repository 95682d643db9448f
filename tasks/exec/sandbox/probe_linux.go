package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/helper"
)

// ProbeOverlay mounts an overlay below dir and changes it as u, which is nil for the agent's own user. It
// returns nil if that works. dir must exist, on the file system that real overlays will use.
func ProbeOverlay(dir string, u *User) *Unavailable { return probe(dir, u, false) }

// ProbeImage checks whether u can run programs in images on this host, by mounting a test image
// below dir. It returns nil if that works. The arguments are the same as for ProbeOverlay.
func ProbeImage(dir string, u *User) *Unavailable { return probe(dir, u, true) }

func probe(dir string, u *User, image bool) *Unavailable {
	if err := tryBox(dir, u, image); err != nil {
		return explain(err, inspectHost(dir))
	}
	return nil
}

// tryBox starts a helper process without a program, in a Box that it makes below dir.
func tryBox(dir string, u *User, image bool) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}

	top, err := os.MkdirTemp(dir, ".probe-")
	if err != nil {
		return err
	}
	defer removeProbe(top)

	for _, name := range []string{"/lower", "/lower/dir", "/lower/dir/sub", "/upper", "/layer"} {
		if err := os.Mkdir(top+name, 0o700); err != nil {
			return err
		}
		if u != nil && isRoot() {
			if err := os.Chown(top+name, int(u.UID), int(u.GID)); err != nil {
				return err
			}
		}
	}

	b := &Box{Dir: top + "/lower"}
	b.Overlay = &Overlay{Lower: []string{b.Dir}, Upper: top + "/upper", Work: top + "/work"}
	if image {
		b.Image = &Image{Layers: []string{top + "/layer"}, Scratch: top + "/scratch"}
	}
	defer b.Close()

	return withOwnHelper(func(r *Request) error {
		r.User = u
		_, err := b.Start(r)
		return err
	})
}

// tryWriting tests a probe's overlay by replacing a directory from its lower layer. Some file
// systems allow the mount, but lack the whiteouts or extended attributes that this needs.
func tryWriting(merged *os.File) *answer {
	if merged == nil { // the Box has no overlay
		return &answer{}
	}

	top := int(merged.Fd())
	for _, path := range []string{"dir/sub", "dir"} {
		if err := unix.Unlinkat(top, path, unix.AT_REMOVEDIR); err != nil {
			return failed(fmt.Errorf("remove a directory from an overlay: %w", err))
		}
	}

	if err := unix.Mkdirat(top, "dir", 0o700); err != nil {
		return failed(fmt.Errorf("make a directory in an overlay: %w", err))
	}
	return &answer{}
}

// removeProbe removes the directory of a probe, with the kernel's directories of mode 000.
func removeProbe(top string) {
	filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && !isRoot() {
			os.Chmod(path, 0o700)
		}
		return nil
	})
	os.RemoveAll(top)
}

// host has the facts that explain a failed probe.
type host struct {
	root       bool
	container  bool
	oldKernel  bool
	appArmor   bool   // AppArmor restricts user namespaces
	offSetting string // if a sysctl disables user namespaces, the NAME=value that enables them
	fileSystem string // the directory's file system, if it is in unfitFileSystems
}

// unfitFileSystems cannot hold the upper directory of an overlay.
var unfitFileSystems = map[uint32]string{
	unix.OVERLAYFS_SUPER_MAGIC: "overlayfs",
	unix.NFS_SUPER_MAGIC:       "NFS",
	unix.CIFS_SUPER_MAGIC:      "SMB",
	unix.SMB2_SUPER_MAGIC:      "SMB",
	unix.FUSE_SUPER_MAGIC:      "FUSE",
	unix.V9FS_MAGIC:            "9p",
	unix.ECRYPTFS_SUPER_MAGIC:  "eCryptfs",
}

func inspectHost(dir string) host {
	h := host{
		root:      isRoot(),
		container: exists("/.dockerenv") || exists("/run/.containerenv") || exists("/run/secrets/kubernetes.io"),
		appArmor:  sysctl("kernel/apparmor_restrict_unprivileged_userns") == "1",
	}

	var major, minor int
	fmt.Sscanf(sysctl("kernel/osrelease"), "%d.%d", &major, &minor)
	h.oldKernel = major < 5 || major == 5 && minor < 12

	switch {
	case sysctl("user/max_user_namespaces") == "0":
		h.offSetting = "user.max_user_namespaces=15000"
	case sysctl("kernel/unprivileged_userns_clone") == "0":
		h.offSetting = "kernel.unprivileged_userns_clone=1"
	}

	var stat unix.Statfs_t
	if err := unix.Statfs(dir, &stat); err == nil {
		h.fileSystem = unfitFileSystems[uint32(stat.Type)]
	}
	return h
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func sysctl(name string) string {
	value, _ := os.ReadFile("/proc/sys/" + name)
	return strings.TrimSpace(string(value))
}

// explain returns the likely cause of a failed probe.
func explain(err error, h host) *Unavailable {
	because := func(reason, remedy string) *Unavailable {
		return &Unavailable{Reason: reason, Remedy: remedy, Err: err}
	}

	var step *helperError
	noNamespaces := errors.Is(err, errNamespaces)
	inMounts := noNamespaces || errors.As(err, &step)
	denied := inMounts && (errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.ENOSYS))

	switch {
	case errors.Is(err, helper.ErrUnavailable):
		return because("this program has no helper processes", "call agent.RunHelper first thing in main")
	case errors.Is(err, errRootInImage):
		return because("tasks run as root here", "let the agent run its tasks as another user")
	case errors.Is(err, errHiddenBinary):
		return because(errHiddenBinary.Error(), "move the program to a directory such as /usr/local/bin, and restart the agent")
	case inMounts && h.oldKernel:
		return because("the kernel is too old", "use Linux 5.12 or later")
	case denied && h.container:
		return because("the agent's container forbids mounts", "run the agent on the host, or in a privileged container with its state directory on a volume")
	case noNamespaces && !h.root && h.offSetting != "":
		return because("user namespaces are turned off", "run the agent as root, or run: sudo sysctl "+h.offSetting)
	case errors.Is(err, errNamespaceLimit):
		return because(errNamespaceLimit.Error(), "raise the sysctl user.max_user_namespaces or user.max_mnt_namespaces, outside any container")
	case denied && !h.root && h.appArmor:
		return because("AppArmor restricts user namespaces, as on Ubuntu (kernel.apparmor_restrict_unprivileged_userns)",
			"install the AppArmor profile docs/deploy/scagent.apparmor, or run the agent as root")
	case inMounts && !noNamespaces && h.fileSystem != "":
		return because("the state directory is on "+h.fileSystem, "give the agent a -state-dir on a local disk or a volume")
	case errors.Is(err, unix.ENODEV):
		return because("the kernel has no overlay file system", "run: sudo modprobe overlay")
	case denied:
		return because("the agent may not mount ("+err.Error()+")", "run it as root with CAP_SYS_ADMIN, or allow it user namespaces; in a service, check RestrictNamespaces and SystemCallFilter")
	}
	return because(err.Error(), "")
}
