package home

import (
	"errors"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/account"
)

// socketPeer reads SO_PEERCRED and SO_PEERGROUPS, see unix(7) and socket(7).
func socketPeer(fd int, groups bool) (peer, error) {
	u, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return peer{}, err
	}
	p := peer{uid: int(u.Uid), gids: []uint32{u.Gid}}
	if !groups {
		return p, nil
	}

	more, err := peerGroups(fd)
	if errors.Is(err, unix.ENOPROTOOPT) { // gVisor doesn't support SO_PEERGROUPS
		more = groupsOf(p.uid)
		err = nil
	}
	p.gids = append(p.gids, more...)
	return p, err
}

// groupsOf returns the groups of a user according to the accounts of this host.
func groupsOf(uid int) []uint32 {
	u, err := account.User(strconv.Itoa(uid))
	if err != nil {
		return nil
	}
	ids, _ := account.GroupIDs(u) // after an error, use the groups that were found
	return ids
}

// maxGroups is the maximum number of groups of a process, NGROUPS_MAX.
const maxGroups = 65536

// peerGroups returns the supplementary groups.
func peerGroups(fd int) ([]uint32, error) {
	buf := make([]uint32, 64)
	for {
		size := uint32(len(buf) * 4)
		_, _, e := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_PEERGROUPS,
			uintptr(unsafe.Pointer(&buf[0])), uintptr(unsafe.Pointer(&size)), 0)
		switch {
		case e == 0:
			return buf[:size/4], nil
		case e == unix.ERANGE && len(buf) < maxGroups:
			buf = make([]uint32, maxGroups)
		default:
			return nil, e
		}
	}
}
