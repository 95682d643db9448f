package lazyfs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"sync"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/store/catalog"
)

// socketFile is the file descriptor of the server's end of the link.
const socketFile = 3

// mountPoint returns the directory on which the server mounts the view, in its own namespace. It is
// a directory provided by the kernel, so no user can remove it. The server would deadlock if it
// read a file below the mount point, which rules out /sys itself: with cgo, a new thread may read
// /sys/devices/system/cpu/online.
var mountPoint = sync.OnceValue(func() string {
	if _, err := os.Stat("/sys/fs"); err == nil {
		return "/sys/fs"
	}
	return "/proc/fs"
})

// Main runs the server process, and returns its exit status once the link to the agent has closed.
func Main() int {
	signal.Ignore(unix.SIGTERM, unix.SIGINT, unix.SIGHUP)      // tasks still read files while their agent is stopping
	os.WriteFile("/proc/self/comm", []byte("scagent-view"), 0) // if this fails, ps shows "exe"

	agent, err := newLink(os.NewFile(socketFile, "view"))
	if err != nil {
		return 1
	}

	files, err := mountAndServe(agent)
	agent.serve(func(request *message) message {
		switch {
		case err != nil:
			return message{Failure: err.Error(), NoFUSE: isLasting(err)}
		case request.Kind == askMount:
			return cloneMount()
		case request.Kind == askForget:
			files.forgetMisses()
		}
		return message{}
	})
	return 0
}

func mountAndServe(agent *link) (*fileSystem, error) {
	var o order
	if err := json.NewDecoder(os.Stdin).Decode(&o); err != nil {
		return nil, err
	}
	l, err := catalog.ReadListing(bytes.NewReader(o.Listing))
	if err != nil {
		return nil, err
	}
	root, err := l.Root()
	if err != nil {
		return nil, err
	}

	device, err := mount()
	if err != nil {
		return nil, err
	}

	files := newFileSystem(agent, root, &o)
	files.server, err = fuse.NewServer(files, fmt.Sprintf("/dev/fd/%d", device), &fuse.MountOptions{
		MaxBackground:        64,
		MaxWrite:             maxReadBytes,
		EnableSymlinkCaching: true,
		DisableXAttrs:        true,
		DisableReadDirPlus:   true,
		Logger:               log.New(io.Discard, "", 0),
		PanicHandler:         func(any) fuse.Status { os.Exit(1); return fuse.EIO }, // no program may go on after an error
	})
	if err != nil {
		return nil, err
	}

	go func() {
		files.server.Serve()
		os.Exit(1)
	}()
	return files, nil
}

// mount mounts the FUSE file system at mountPoint, and returns the descriptor of /dev/fuse.
func mount() (device int, err error) {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return 0, os.NewSyscallError("mount", err)
	}
	if device, err = unix.Open(devicePath, unix.O_RDWR|unix.O_CLOEXEC, 0); err != nil {
		return 0, os.NewSyscallError("open "+devicePath, err)
	}

	// An agent that is root runs its tasks as another user, so it needs allow_other. In a user
	// namespace, allow_other would instead lock out the tasks, which have user namespaces of their
	// own.
	options := fmt.Sprintf("fd=%d,rootmode=40000,user_id=%d,group_id=%d,max_read=%d", device, os.Geteuid(), os.Getegid(), maxReadBytes)
	if os.Geteuid() == 0 {
		options += ",allow_other"
	}

	err = unix.Mount("scagent", mountPoint(), "fuse", unix.MS_RDONLY|unix.MS_NOSUID|unix.MS_NODEV, options)
	return device, os.NewSyscallError("mount fuse", err)
}

func cloneMount() message {
	fd, err := unix.OpenTree(unix.AT_FDCWD, mountPoint(), unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	if err != nil {
		return message{Failure: os.NewSyscallError("open_tree", err).Error()}
	}
	return message{file: os.NewFile(uintptr(fd), "view")}
}
