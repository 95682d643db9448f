package process

import (
	"errors"
	"os"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/helper"
)

// startLimited starts a program whose limits and brand are in place before its first instruction.
//
// Usually it traces the program. The kernel then stops it before that instruction, and the agent
// sets the limits, and the brand if that is a limit. A traced program gains no rights from its file
// (set-user-ID or file capabilities), so for such a program a shell is traced instead, which then
// executes it.
//
// If the agent may not trace, or may not limit another user's processes (CAP_SYS_RESOURCE), it
// falls back on startByHelper, which costs another exec for each task.
func startLimited(path string, argv []string, attr *syscall.ProcAttr, l *Limits, b brand) (pid int, err error) {
	if l.none() && !l.LowPriority && b.limit == 0 {
		return startPlain(path, argv, attr)
	}

	pid, err = startBranded(path, argv, attr, l, b)
	if !notAllowed(err) {
		return pid, err
	}

	if pid, err := startByHelper(path, argv, attr, l); !errors.Is(err, helper.ErrUnavailable) {
		return pid, err
	}

	// A priority can still be set just after the start.
	if l.none() {
		if pid, err = startPlain(path, argv, attr); err == nil {
			lowerPriority(pid) // fails if the program has ended, or belongs to another user
		}
	}
	return pid, err
}

// startBranded starts a program under ptrace, and sets its limits and brand. If tracing isn't
// allowed, a program that needs neither limits nor a low priority is started without a brand.
func startBranded(path string, argv []string, attr *syscall.ProcAttr, l *Limits, b brand) (pid int, err error) {
	if privileged(absolute(attr.Dir, path)) {
		// A traced program would not gain its rights. So a shell is traced, which then
		// executes the program with the same limits.
		argv = append([]string{"sh", "-c", `exec "$0" "$@"`, path}, argv[1:]...)
		path = "/bin/sh"
	}

	pid, err = startTraced(path, argv, attr, func(pid int) error { return l.apply(pid, b) })
	if err == syscall.EPERM && !mayTrace(attr.Sys.Credential) {
		if l.none() && !l.LowPriority {
			return startPlain(path, argv, attr)
		}
		err = os.NewSyscallError("ptrace", err)
	}
	return pid, err
}

func startPlain(path string, argv []string, attr *syscall.ProcAttr) (pid int, err error) {
	pid, _, err = syscall.StartProcess(path, argv, attr)
	return pid, err
}

// startTraced starts a program and calls prepare before its first instruction. If prepare
// fails, the program is killed.
func startTraced(path string, argv []string, attr *syscall.ProcAttr, prepare func(pid int) error) (pid int, err error) {
	// All calls of ptrace must come from the thread that started the program.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	sys := *attr.Sys
	sys.Ptrace = true
	traced := *attr
	traced.Sys = &sys

	if pid, err = startPlain(path, argv, &traced); err != nil {
		return 0, err
	}

	if err := prepareTraced(pid, prepare); err != nil {
		unix.Kill(pid, unix.SIGKILL)
		reapChild(pid, nil)
		return 0, err
	}
	return pid, nil
}

// trapped is CLD_TRAPPED of waitid(2): a traced child has stopped.
const trapped = 4

// prepareTraced waits until a traced program has stopped before its first instruction, calls
// prepare, and lets the program continue. If the program was killed meanwhile, that is no
// error: it is reaped like any other.
func prepareTraced(pid int, prepare func(pid int) error) error {
	var info unix.Siginfo
	if err := uninterrupted(func() error {
		return unix.Waitid(unix.P_PID, pid, &info, unix.WEXITED|unix.WSTOPPED|unix.WNOWAIT, nil)
	}); err != nil {
		return os.NewSyscallError("waitid", err)
	}
	if info.Code != trapped {
		return nil
	}

	// If the agent is killed now, the SIGTRAP that stopped the program ends it: it never
	// runs without limits.
	if err := prepare(pid); err != nil && !errors.Is(err, unix.ESRCH) {
		return err
	}

	if err := unix.PtraceDetach(pid); err != unix.ESRCH {
		return os.NewSyscallError("ptrace", err)
	}
	return nil
}

// apply sets the limits of a process, its priority and its brand. If a hard limit of the process is lower
// already, it stays as it is. A process with limits cannot write core files, which would contain
// the task's data in a directory that is removed.
func (l *Limits) apply(pid int, b brand) error {
	b.set(pid)

	if l.LowPriority {
		// If pid is another process, return the error, so that startLimited falls back on a helper
		// that lowers its own priority.
		if err := lowerPriority(pid); err != nil && pid != 0 {
			return err
		}
	}

	if l.none() {
		return nil
	}

	for _, one := range []struct {
		resource int
		max      int64
	}{
		{unix.RLIMIT_CORE, 0},
		{unix.RLIMIT_NPROC, l.Processes},
		{unix.RLIMIT_NOFILE, l.OpenFiles},
		{unix.RLIMIT_FSIZE, l.FileBytes},
		{unix.RLIMIT_DATA, l.Memory}, // last, because LimitedMain may need memory until then
	} {
		if one.max == 0 && one.resource != unix.RLIMIT_CORE {
			continue
		}

		var has unix.Rlimit
		err := unix.Prlimit(pid, one.resource, nil, &has)
		if err == nil {
			n := min(uint64(one.max), has.Max)
			err = unix.Prlimit(pid, one.resource, &unix.Rlimit{Cur: n, Max: n}, nil)
		}
		if err != nil {
			return os.NewSyscallError("prlimit", err)
		}
	}
	return nil
}

// privileged reports whether a program gains rights from its file: set-user-ID, set-group-ID or capabilities.
func privileged(path string) bool {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil || st.Mode&unix.S_IFMT != unix.S_IFREG {
		return false
	}

	n, err := unix.Getxattr(path, "security.capability", nil)
	hasCapabilities := err == nil && n > 0
	setsID := st.Mode&(unix.S_ISUID|unix.S_ISGID) != 0
	return setsID || hasCapabilities
}
