package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// ownBinary caches the result of readOnlyBinary. The file stays open from the first use of an image
// on.
var ownBinary struct {
	sync.Mutex // held while the file is being opened
	file       *os.File
}

// readOnlyBinary returns the agent's binary on a read-only mount, from which the helper process for
// an image is executed. A task could otherwise modify the binary: it can reach the file by using
// /proc/self/exe as its program or interpreter, and the file may belong to the task's user.
func readOnlyBinary() (*os.File, error) {
	ownBinary.Lock()
	defer ownBinary.Unlock()

	if ownBinary.file != nil {
		return ownBinary.file, nil
	}

	err := withOwnHelper(func(r *Request) error {
		h, err := startHelper(&order{LendBinary: true}, r)
		if err != nil {
			return err
		}
		defer h.abort()

		ownBinary.file, err = h.await()
		if errors.Is(err, fs.ErrPermission) && isBinaryHidden() {
			return fmt.Errorf("%w: %w", errHiddenBinary, err)
		}
		return err
	})
	return ownBinary.file, err
}

var errHiddenBinary = errors.New("the agent's user cannot enter the directory of its program")

// isBinaryHidden reports whether this process lacks permission to reach its own binary by path,
// which it needs in order to mount it.
func isBinaryHidden() bool {
	path, err := os.Executable()
	if err == nil {
		_, err = os.Stat(path)
	}
	return errors.Is(err, fs.ErrPermission)
}

// withOwnHelper calls start with a Request for a helper process that runs no program, and reaps that process.
func withOwnHelper(start func(*Request) error) error {
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer null.Close()

	// An os.Process keeps the agent from reaping the helper as an orphan.
	var started *os.Process
	spawn := func(path string, argv []string, attr *syscall.ProcAttr) (int, error) {
		files := []*os.File{null, null, null}
		for _, fd := range attr.Files[socketFile:] {
			copied, err := unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0)
			if err != nil {
				return 0, os.NewSyscallError("fcntl", err)
			}

			file := os.NewFile(uintptr(copied), "sandbox")
			defer file.Close()
			files = append(files, file)
		}

		started, err = os.StartProcess(path, argv, &os.ProcAttr{Env: attr.Env, Files: files, Sys: attr.Sys})
		if err != nil {
			return 0, errors.Unwrap(err) // without the path, which tells the user nothing
		}
		return started.Pid, nil
	}

	err = start(&Request{Files: make([]uintptr, socketFile), Spawn: spawn})
	if started != nil {
		started.Wait()
	}
	return err
}

// lendBinary runs in a helper process, and returns the helper's own binary as a detached read-only
// mount.
func lendBinary() (*os.File, error) {
	const self = "/proc/self/exe"
	running, err := os.Stat(self)
	if err != nil {
		return nil, err
	}

	// If an upgrade has unlinked the binary, it needs no protection, because no later agent will be
	// executed from it.
	if running.Sys().(*syscall.Stat_t).Nlink == 0 {
		return os.OpenFile(self, unix.O_PATH, 0)
	}

	// Use the link's target. The link itself leads to a mount in the agent's namespace, which
	// cannot be cloned here.
	path, err := os.Readlink(self)
	if err != nil {
		return nil, err
	}

	file, err := cloneMount(path, unix.MOUNT_ATTR_RDONLY)
	if err != nil {
		return nil, err
	}

	if found, err := file.Stat(); err != nil || !os.SameFile(running, found) {
		return nil, fmt.Errorf("%s was replaced after the agent started; hint: restart the agent", path)
	}
	return file, nil
}
