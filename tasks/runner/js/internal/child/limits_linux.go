package child

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/helper"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// limitResources limits this process permanently: it can use memoryBytes more memory than now, and
// no files except its standard streams. When the machine runs out of memory, the kernel ends this
// process first.
func limitResources(memoryBytes int64) error {
	helper.CloseInherited()
	os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) // fails if there is no /proc

	data, err := dataBytes()
	if err != nil {
		return err
	}

	limits := []struct {
		resource int
		n        uint64
	}{
		{unix.RLIMIT_DATA, data + uint64(memoryBytes)},
		{unix.RLIMIT_CORE, 0},
		{unix.RLIMIT_NOFILE, 0},
	}
	for _, l := range limits {
		if err := unix.Setrlimit(l.resource, &unix.Rlimit{Cur: l.n, Max: l.n}); err != nil {
			return os.NewSyscallError("setrlimit", err)
		}
	}
	return nil
}

// stdio returns a standard stream in non-blocking mode. Waiting for it then needs no thread, which would take memory.
func stdio(f *os.File) *os.File {
	unix.SetNonblock(int(f.Fd()), true)
	return os.NewFile(f.Fd(), f.Name())
}

// dataBytes returns the memory of this process that counts for RLIMIT_DATA.
func dataBytes() (uint64, error) {
	b, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0, err
	}

	_, after, _ := strings.Cut(string(b), "VmData:")
	var kib uint64
	if _, err := fmt.Sscan(after, &kib); err != nil {
		return 0, fmt.Errorf("VmData in /proc/self/status: %w", err)
	}
	return kib << 10, nil
}

// faultAt matches the message of the Go runtime about a fault in its own code, which no
// program can recover from. A fault in the engine is a panic instead.
var faultAt = text.MustCompile(`(?m)^SIGSEGV: segmentation violation\nPC=\S+ m=\d+ sigcode=\d+ addr=0x([0-9a-f]+)$`)

// starved reports whether a crash with a segmentation fault was caused by reaching the memory
// limit, memoryBytes. The garbage collector doesn't always check for a failed allocation, and then
// dereferences a nil pointer. A fault at any other address counts only if the process had used half
// of its limit.
func starved(c *children.Crash, memoryBytes int64) bool {
	m := faultAt.FindStringSubmatch(c.Output)
	if m == nil {
		return false
	}

	addr, err := strconv.ParseUint(m[1], 16, 64)
	usedNil := err == nil && addr < nearNil
	return usedNil || c.MaxRSS >= memoryBytes/2 // MaxRSS also counts the memory of the agent at the start of the process
}

// nearNil is larger than any offset in the structures that the collector allocates.
const nearNil = 64 << 10
