//go:build darwin || freebsd

package home

import "golang.org/x/sys/unix"

// socketPeer reads LOCAL_PEERCRED, which has at most 16 groups.
func socketPeer(fd int, _ bool) (p peer, err error) {
	u, err := unix.GetsockoptXucred(fd, unix.SOL_LOCAL, unix.LOCAL_PEERCRED)
	if err != nil {
		return p, err
	}
	p.uid = int(u.Uid)
	p.gids = u.Groups[:min(max(int(u.Ngroups), 0), len(u.Groups))]
	return p, nil
}
