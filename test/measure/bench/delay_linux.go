package main

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/test/harness/hosts"
)

// The bench delays frames itself, because some kernels lack the queueing discipline netem.
const (
	oneWayDelay      = 25 * time.Millisecond
	maxFrameBytes    = 2048
	maxDelayedFrames = 8192 // further frames wait in the kernel, which drops them when its queue is full too
)

// openTap gives a host the interface eth0, and returns the file through which its frames pass.
func openTap(h *hosts.Host, addr netip.Addr) (*os.File, error) {
	var tap *os.File
	var tapErr error
	enterErr := h.Inside(func() { tap, tapErr = createTap("eth0") })
	if err := errors.Join(enterErr, tapErr); err != nil {
		return nil, fmt.Errorf("make a TAP interface: %w", err)
	}
	atEnd(func() { tap.Close() })

	return tap, h.Attach("eth0", addr)
}

// createTap makes an interface in the network namespace of the calling thread.
func createTap(name string) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)

	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		unix.Close(fd)
		return nil, err
	}
	return os.NewFile(uintptr(fd), name), nil
}

// delayFrames passes each frame on after oneWayDelay, until from is closed.
func delayFrames(to, from *os.File) {
	type frame struct {
		data []byte
		due  time.Time
	}

	queue := make(chan frame, maxDelayedFrames)
	defer close(queue)
	go func() {
		for f := range queue {
			time.Sleep(time.Until(f.due))
			to.Write(f.data) // an error loses the frame, as a network may
		}
	}()

	buffer := make([]byte, maxFrameBytes)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		queue <- frame{bytes.Clone(buffer[:n]), time.Now().Add(oneWayDelay)}
	}
}
