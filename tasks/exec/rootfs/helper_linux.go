package rootfs

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// orderVariable is the environment variable that passes the order to the helper process, as JSON.
const orderVariable = "SCAGENT_LAYER"

// applyInHelper applies a layer by running Main in a helper process. If the agent dies, the helper
// exits when its input ends.
func applyInHelper(ctx context.Context, o *order, layer io.Reader) (report, error) {
	cmd, err := helper.Command(Name)
	if err != nil {
		return report{}, err
	}

	encoded, err := json.Marshal(o)
	if err != nil {
		return report{}, err
	}

	var answer bytes.Buffer
	cmd.Env = append(cmd.Env, orderVariable+"="+string(encoded))
	cmd.Stdin = layer
	cmd.Stdout = &answer
	cmd.SysProcAttr = chrootRights()
	if err := cmd.Start(); err != nil {
		return report{}, fmt.Errorf("start the helper: %w", err)
	}

	stop := context.AfterFunc(ctx, func() { cmd.Process.Kill() })
	defer stop()
	if err := cmd.Wait(); err != nil {
		return report{}, fmt.Errorf("the helper process failed: %w", err)
	}

	var r report
	err = json.Unmarshal(answer.Bytes(), &r)
	return r, err
}

// chrootRights returns the attributes of a process that may mount and call chroot. It has a process group of its own, so
// that ^C in the agent's terminal does not look like a failure of the image.
func chrootRights() *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{Setpgid: true}
	sandbox.AllowMounts(attr)

	if os.Geteuid() != 0 {
		attr.AmbientCaps = append(attr.AmbientCaps, unix.CAP_SYS_CHROOT)
	}
	return attr
}

// Main is the helper process. It applies the layer on its standard input, and writes a report.
func Main() int {
	runtime.LockOSThread() // capabilities belong to a thread

	var o order
	if err := json.Unmarshal([]byte(os.Getenv(orderVariable)), &o); err != nil {
		return 1
	}

	var r report
	if err := confine(&o); err != nil {
		r = report{Problem: failed, Detail: err.Error()}
	} else {
		r = extract(&o, os.Stdin)
	}

	if err := json.NewEncoder(os.Stdout).Encode(r); err != nil {
		return 1
	}
	return 0
}

// confine makes the image the root of this process, and gives up all privileges.
func confine(o *order) error {
	helper.CloseInherited()
	unix.Umask(0)

	if len(o.Lower) > 0 {
		overlay := &sandbox.Overlay{Lower: o.Lower, Upper: o.Root, Work: o.Work}
		if err := sandbox.MountLayers(overlay, o.Root); err != nil {
			return err
		}
	}

	if err := unix.Chroot(o.Root); err != nil {
		return fmt.Errorf("chroot: %w", err)
	}
	if err := unix.Chdir("/"); err != nil {
		return fmt.Errorf("chdir: %w", err)
	}

	if os.Geteuid() == 0 {
		if err := becomeUser(o.UID, o.GID); err != nil {
			return fmt.Errorf("become user %d: %w", o.UID, err)
		}
	}

	var none [2]unix.CapUserData
	if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]); err != nil {
		return fmt.Errorf("drop capabilities: %w", err)
	}
	return nil
}

func becomeUser(uid, gid int) error {
	if err := syscall.Setgroups(nil); err != nil {
		return err
	}
	if err := syscall.Setgid(gid); err != nil {
		return err
	}
	return syscall.Setuid(uid)
}

func layerFormat() string { return sandbox.LayerFormat() }
