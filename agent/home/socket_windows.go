package home

import (
	"errors"
	"io/fs"
	"net"
	"os"

	"golang.org/x/sys/windows"
)

const noFollow = 0

func checkSocketPath(string) error { return nil }

// HasSockets reports whether the system has unix sockets. Windows has them since version 10 of 2018.
func HasSockets() bool {
	var data windows.WSAData
	if err := windows.WSAStartup(0x202, &data); err != nil {
		return true // the first use of the network reports the error
	}
	defer windows.WSACleanup()

	socket, err := windows.Socket(windows.AF_UNIX, windows.SOCK_STREAM, 0)
	if err == nil {
		windows.Closesocket(socket)
	}
	return !errors.Is(err, windows.WSAEAFNOSUPPORT)
}

// listen creates the socket. Its directory belongs to the user alone.
func listen(path string, _ int) (*net.UnixListener, error) {
	return net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
}

func groupID(string) (int, error) {
	return 0, errors.New("-api-group isn't supported on Windows")
}

func socketGroup(string) string { return "" }

// FileOwner returns false, because files have no owner in the sense of Unix here.
func FileOwner(fs.FileInfo) (uid, gid int, ok bool) { return 0, 0, false }

func mayOpen(socket string) error {
	_, err := os.Lstat(socket)
	return err
}

// running always returns false. Find needs it only for other users' agents, which it doesn't look
// for on Windows.
func running(int) bool { return false }
