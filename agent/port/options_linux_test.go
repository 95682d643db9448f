package port

import (
	"errors"
	"testing"

	"golang.org/x/sys/unix"
)

// The kernel answers for an option of another family as it does for one that it does not have.
func TestMissingSocketOptionsAreSkipped(t *testing.T) {
	for name, family := range map[string]int{"no options of IP": unix.AF_UNIX, "no options of IPv6": unix.AF_INET} {
		fd, err := unix.Socket(family, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer unix.Close(fd)

		if err := errors.Join(sharedPacketOptions(uintptr(fd), true), listenOptions(uintptr(fd), true)); err != nil {
			t.Errorf("%s: %v; want no error", name, err)
		}
	}
}

func TestOtherErrorsOfSocketOptionsAreReported(t *testing.T) {
	if err := packetOptions(^uintptr(0), false); !errors.Is(err, unix.EBADF) {
		t.Errorf("packetOptions without a socket = %v, want EBADF", err)
	}
}
