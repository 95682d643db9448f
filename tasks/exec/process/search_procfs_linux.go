package process

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/internal/proctable"
)

const (
	// execPatience bounds the wait for a process that is in the middle of execve(2). That call
	// takes microseconds, but on a busy machine the process may have to wait for a CPU.
	execPatience = time.Second
	execPoll     = 50 * time.Microsecond
)

// Indexes into the result of statOf. proc_pid_stat(5) numbers the fields from 1, and statOf starts
// with field 3, the state.
const (
	statState           = 0
	statParent          = 4 - 3
	statUserTime        = 14 - 3
	statChildSystemTime = 17 - 3
	statThreads         = 20 - 3
	statMemory          = 23 - 3
	statEnvStart        = 50 - 3
	statEnvEnd          = 51 - 3
	statFields          = 52 - 3 + 1
)

var (
	// failedReads counts the reads of /proc that failed for a reason unrelated to the process being
	// read, for example because the agent is out of file descriptors.
	failedReads atomic.Int64

	// observeRead, if set, is called for each read of /proc. Only tests set it.
	observeRead atomic.Pointer[func(pid int)]
)

func readProc(pid int, file string) ([]byte, error) {
	if observe := observeRead.Load(); observe != nil {
		(*observe)(pid)
	}

	b, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/" + file)

	hasEnded := errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH)
	if err != nil && !hasEnded && !errors.Is(err, fs.ErrPermission) {
		failedReads.Add(1)
	}
	return b, err
}

// statOf returns /proc/PID/stat from the state on. All fields are empty if it cannot be read.
func statOf(pid int) (f [statFields]string) {
	b, _ := readProc(pid, "stat")
	copy(f[:], strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))) // a name may contain spaces
	return f
}

// fieldsOf returns the words that follow a label, such as "Pid:", at the start of a line in
// /proc/PID/file. The argument line is the label.
func fieldsOf(pid int, file, line string) []string {
	b, _ := readProc(pid, file)
	return fieldsIn(b, line)
}

// fieldsIn returns the words that follow a label, such as "Pid:", at the start of a line in text.
// The argument line is the label. The first line of text is never matched.
func fieldsIn(text []byte, line string) []string {
	_, rest, _ := strings.Cut(string(text), "\n"+line)
	rest, _, _ = strings.Cut(rest, "\n")
	return strings.Fields(rest)
}

// cgroupOf returns the contents of /proc/PID/cgroup. They end with the path of the process's v2
// cgroup, which follows any v1 cgroups.
func cgroupOf(pid int) string {
	b, _ := readProc(pid, "cgroup")
	return strings.TrimSpace(string(b))
}

// programOf returns the kernel's name of the program that a process runs.
func programOf(pid int) string {
	b, err := readProc(pid, "comm")
	if err != nil {
		return "?"
	}
	return strings.TrimSpace(string(b))
}

// limitOf returns RLIMIT_LOCKS of a process, which may be its brand, and 0 if it cannot be
// read. It reports false when there is no such process.
func limitOf(pid int) (limit uint64, ok bool) {
	var l unix.Rlimit
	switch unix.Prlimit(pid, unix.RLIMIT_LOCKS, nil, &l) {
	case nil:
		return l.Cur, true
	case unix.ESRCH:
		return 0, false
	}

	// Another user's process: the file may be readable all the same.
	if f := fieldsOf(pid, "limits", "Max file locks"); len(f) > 0 {
		limit, _ = strconv.ParseUint(f[0], 10, 64) // fails for "unlimited"
	}
	return limit, true
}

// groupsOf returns the supplementary groups of a process.
func groupsOf(pid int) (groups []uint32) {
	for _, f := range fieldsOf(pid, "status", "Groups:") {
		if n, err := strconv.ParseUint(f, 10, 32); err == nil {
			groups = append(groups, uint32(n))
		}
	}
	return groups
}

// environOf returns the environment that a process had at its start, with a NUL before
// each entry and after the last. It returns nothing if there is none, or if it cannot be read.
//
// During execve(2) the kernel shows no environment: the old one is gone, and the new one is not
// there yet. environOf waits for the end of the call. Otherwise the process would seem to have no
// marks, and would not be killed.
func environOf(pid int) []byte {
	place := "" // the address range of the environment at the previous check
	for end := proctable.Clock() + execPatience; ; sleepInKernel(execPoll) {
		env, err := readProc(pid, "environ")
		if err == nil && len(env) > 0 {
			return append([]byte{0}, env...)
		}

		f := statOf(pid)
		before := place
		place = f[statEnvStart] + "-" + f[statEnvEnd]
		noMemory := f[statMemory] == "" || f[statMemory] == "0" // it has ended, or is a kernel thread
		executing := f[statEnvEnd] == "0" || place != before    // or it called execve between the two checks

		mayAppear := err == nil && !noMemory && executing
		if !mayAppear || proctable.Clock() > end {
			return nil
		}
	}
}

// sleepInKernel sleeps in real time, as measured by proctable.Clock, even inside a synctest bubble.
// A signal may cut the sleep short.
func sleepInKernel(d time.Duration) {
	pause := unix.NsecToTimespec(int64(d))
	unix.Nanosleep(&pause, nil)
}
