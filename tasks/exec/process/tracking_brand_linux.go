package process

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/exec/internal/proctable"
)

// brand is a number that a program gets when it starts and that all its descendants
// inherit, also if they change their session, parent, files or environment. So any process
// shows which task it belongs to. There are two kinds of brands:
//
//   - the limit RLIMIT_LOCKS, which linux has kept and shown, but ignored, since 2.4;
//   - a supplementary group, where the agent may not set the limits of the user that tasks
//     run as. No user is in that group, but some programs complain that it has no name.
//
// su and sudo remove brands of both kinds. Other programs do so only on purpose.
type brand struct {
	limit uint64 // 0: none
	group uint32 // 0: none
}

// The layout of a brand. The low bits are the program's number in the groupTable, and the bits
// above them are the same for all programs of an agent. In a limit the top bit is 0, because some
// programs read limits as signed numbers. In a group id it is 1, because systemd reserves no group
// ids in that range.
const (
	brandBits = 16
	taskBits  = 1<<brandBits - 1 // mask of the low bits
	groupBit  = 1 << 31
)

// broodBrand returns the bits that the brands of all of an agent's programs share. dir is
// Brood.Dir.
func broodBrand(dir string) brand { return broodBrandFor(dir, bits.UintSize) }

// broodBrandFor derives the shared bits of an agent's brands from dir, for a system whose word size
// is systemBits (32 or 64).
func broodBrandFor(dir string, systemBits int) brand {
	sum := sha256.Sum256([]byte("scagent brand " + dir))
	n := binary.BigEndian.Uint64(sum[:]) &^ taskBits
	b := brand{limit: n >> 1 &^ taskBits, group: groupBit | uint32(n)}

	// A kernel with 32 bits stores each limit from 2^32-1 as "unlimited".
	if systemBits == 32 {
		b.limit = uint64(min(b.group, math.MaxUint32&^taskBits-1<<brandBits))
	}
	return b
}

// isBrand reports whether a value of RLIMIT_LOCKS is a brand. No real limit is that high.
func isBrand(limit uint64) bool { return limit >= groupBit && limit <= math.MaxInt64 }

// openBrand chooses the kind of brand that programs running as u can be given, and returns the bits
// that all of the agent's brands share. It returns an error if neither kind works.
func openBrand(dir string, u *User) (brand, error) {
	proctable.Open()

	err := mayLimit(u)
	if err == nil {
		return brand{limit: broodBrand(dir).limit}, nil
	}
	if u == nil {
		return brand{}, fmt.Errorf("brands: %w", err)
	}

	b, groupErr := openGroupBrand(dir, u)
	if groupErr != nil {
		return brand{}, fmt.Errorf("brands: %w; %w", err, groupErr)
	}
	return b, nil
}

// openGroupBrand returns the shared bits for brands that are supplementary groups, after checking
// that a program can be started as u with such a group.
func openGroupBrand(dir string, u *User) (brand, error) {
	b := brand{group: broodBrand(dir).group}
	attr := syscall.SysProcAttr{Credential: u.Credential()}
	b.use(&attr)

	if err := tryStart(&attr); err != nil {
		return brand{}, fmt.Errorf("programs cannot be started in group %d: %w", b.group, err)
	}
	return b, nil
}

// mayLimit returns an error if programs that run as u cannot be given limits before their
// first instruction.
func mayLimit(u *User) error {
	var own unix.Rlimit
	if err := unix.Prlimit(0, unix.RLIMIT_LOCKS, nil, &own); err != nil {
		return os.NewSyscallError("prlimit", err)
	}

	if own.Max != unix.RLIM_INFINITY {
		return fmt.Errorf("RLIMIT_LOCKS has a hard limit of %d", own.Max)
	}

	isOtherUser := u != nil && (int(u.UID) != os.Getuid() || int(u.GID) != os.Getgid())
	if isOtherUser && !hasCapSysResource() { // see prlimit(2)
		return errors.New("the limits of other users' processes cannot be set without CAP_SYS_RESOURCE")
	}

	if !mayTrace(u.Credential()) {
		return errors.New("ptrace isn't allowed on this host")
	}
	return nil
}

// hasCapSysResource reports whether this process has the capability CAP_SYS_RESOURCE.
func hasCapSysResource() bool {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData // capabilities 0 to 31, and 32 to 63
	low := &sets[0]

	err := unix.Capget(&header, low)
	return err == nil && low.Effective&(1<<unix.CAP_SYS_RESOURCE) != 0
}

// mayTrace reports whether a program can be started traced.
func mayTrace(as *syscall.Credential) bool {
	return tryStart(&syscall.SysProcAttr{Ptrace: true, Credential: as}) == nil
}

// tryStart returns an error if no program can be started with these attributes. It starts a
// program that does not exist. Only the last step, in the new process, can then fail with
// ENOENT, so this error means that all other steps have succeeded.
func tryStart(sys *syscall.SysProcAttr) error {
	pid, _, err := syscall.StartProcess("/nonexistent/program", []string{"none"}, &syscall.ProcAttr{Sys: sys})
	switch err {
	case syscall.ENOENT:
		return nil
	case nil:
		reapChild(pid, nil)
		return errors.New("a new process is killed at once")
	}
	return err
}

// of returns the brand for the program that has the given number in the groupTable. It returns the
// zero brand if the number is 0, or too large to fit.
func (b brand) of(number int) brand {
	switch {
	case number == 0 || number > taskBits:
		return brand{}
	case b.limit != 0:
		b.limit |= uint64(number)
	case b.group != 0:
		b.group |= uint32(number)
	}
	return b
}

// use marks a new process by adding the brand's Unix group to its supplementary groups. It does
// nothing for a brand without a group.
func (b brand) use(attr *syscall.SysProcAttr) {
	if b.group != 0 && attr.Credential != nil {
		c := *attr.Credential
		c.Groups = append(c.Groups[:len(c.Groups):len(c.Groups)], b.group)
		attr.Credential = &c
	}
}

// set applies a brand that is a limit to a process that hasn't run yet. It does nothing for other
// brands. If it fails, the process has no brand.
func (b brand) set(pid int) {
	if b.limit != 0 {
		unix.Prlimit(pid, unix.RLIMIT_LOCKS, &unix.Rlimit{Cur: b.limit, Max: unix.RLIM_INFINITY}, nil)
	}
}

// Unbrand removes the brand of this process, so that it isn't killed for that brand when the task
// that started it ends. The task's process group, cgroup or marks may still identify the process.
// Unbrand resets RLIMIT_LOCKS to unlimited, and doesn't remove a brand that is a group.
func Unbrand() { brand{limit: unix.RLIM_INFINITY}.set(0) }
