package jobcmd

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// The types in this file mirror the structs described in sock_diag(7).

// socketID is struct inet_diag_sockid. Ports and addresses are big-endian.
type socketID struct {
	LocalPort, RemotePort [2]byte
	LocalIP, RemoteIP     [16]byte
	Interface             uint32
	Cookie                uint64
}

// anyCookie selects a socket by its addresses alone.
const anyCookie = ^uint64(0)

// socketQuery is a message with struct inet_diag_req_v2.
type socketQuery struct {
	Header           unix.NlMsghdr
	Family, Protocol uint8
	_                [2]byte
	States           uint32
	ID               socketID
}

// socketReport is a message with struct inet_diag_msg.
type socketReport struct {
	Header     unix.NlMsghdr
	_          [4]byte // family, state and timer
	ID         socketID
	_          [3]uint32 // expiry and queues
	UID, Inode uint32
}

var errSocketClosed = errors.New("its socket is closed")

// socketOwner returns the ID of the user who created the local TCP socket with these IPv4
// addresses. For a listening socket, pass the zero value as remote.
func socketOwner(local, remote netip.AddrPort) (uid int, err error) {
	id := socketID{Cookie: anyCookie}
	binary.BigEndian.PutUint16(id.LocalPort[:], local.Port())
	binary.BigEndian.PutUint16(id.RemotePort[:], remote.Port())
	copy(id.LocalIP[:], local.Addr().Unmap().AsSlice())
	copy(id.RemoteIP[:], remote.Addr().Unmap().AsSlice())

	report, err := querySocket(id)
	if err != nil {
		return 0, err
	}

	// The kernel reports a closed socket as root's. For one that is gone, it may report a listener on the same port.
	if report.Inode == 0 || report.ID.RemotePort != id.RemotePort {
		return 0, errSocketClosed
	}
	return int(report.UID), nil
}

func querySocket(id socketID) (*socketReport, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	defer unix.Close(fd)

	query := socketQuery{Family: unix.AF_INET, Protocol: unix.IPPROTO_TCP, States: ^uint32(0), ID: id}
	query.Header = unix.NlMsghdr{Len: uint32(binary.Size(query)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	message, _ := binary.Append(nil, binary.NativeEndian, query) // no error: it has a fixed size
	if err := unix.Sendto(fd, message, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return nil, os.NewSyscallError("sendto", err)
	}

	// The kernel answers during the send, so there is no need to wait.
	var report socketReport
	answer := make([]byte, binary.Size(report))
	if _, _, err := unix.Recvfrom(fd, answer, unix.MSG_DONTWAIT); err != nil {
		return nil, os.NewSyscallError("recvfrom", err)
	}
	binary.Decode(answer, binary.NativeEndian, &report) // no error: the sizes are equal

	if report.Header.Type != unix.SOCK_DIAG_BY_FAMILY {
		code := int32(binary.NativeEndian.Uint32(answer[unix.SizeofNlMsghdr:]))
		return nil, os.NewSyscallError("sock_diag", syscall.Errno(-code))
	}
	return &report, nil
}
