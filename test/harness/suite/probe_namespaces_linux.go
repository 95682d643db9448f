package suite

import "syscall"

// probeMounts also tries the call mount, which AppArmor may forbid: Go makes the mounts of a new namespace private.
func probeMounts() error {
	return runProbe(&syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}, ":")
}

func probeNetworks() error {
	const line = "ip link add bridge type bridge && ip link add one type veth peer name two"
	return runProbe(&syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}, line)
}
