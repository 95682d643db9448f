package sandbox

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/syntax/filename"
)

// The versions of Landlock.
const (
	landlockWithRename   = 2 // earlier versions don't let files move between directories
	landlockWithTruncate = 3
)

// The rights of Landlock that change files and directories.
const (
	fileWrites = unix.LANDLOCK_ACCESS_FS_WRITE_FILE | unix.LANDLOCK_ACCESS_FS_TRUNCATE
	dirWrites  = unix.LANDLOCK_ACCESS_FS_REMOVE_DIR | unix.LANDLOCK_ACCESS_FS_REMOVE_FILE | unix.LANDLOCK_ACCESS_FS_REFER |
		unix.LANDLOCK_ACCESS_FS_MAKE_DIR | unix.LANDLOCK_ACCESS_FS_MAKE_REG | unix.LANDLOCK_ACCESS_FS_MAKE_SYM |
		unix.LANDLOCK_ACCESS_FS_MAKE_SOCK | unix.LANDLOCK_ACCESS_FS_MAKE_FIFO |
		unix.LANDLOCK_ACCESS_FS_MAKE_CHAR | unix.LANDLOCK_ACCESS_FS_MAKE_BLOCK
)

// ProbeProtection returns why this host cannot apply a Protection, or nil.
func ProbeProtection() *Unavailable {
	if landlockVersion() < landlockWithRename {
		return &Unavailable{Reason: "that needs Linux 5.19 or later with Landlock"}
	}
	return nil
}

// landlockVersion returns 0 if the kernel has no Landlock, or a filter forbids it.
func landlockVersion() int {
	version, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION)
	if errno != 0 {
		return 0
	}
	return int(version)
}

// Start calls start on a thread to which the protection has been applied, so that the processes it
// starts inherit the protection. If p is nil, it simply calls start.
func (p *Protection) Start(start func() (pid int, err error)) (pid int, err error) {
	if p == nil {
		return start()
	}

	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so that the thread ends with the goroutine

		if err = p.restrictThread(); err != nil {
			err = fmt.Errorf("forbid writes to %.200s: %w", p.Dirs[0], err)
			return
		}
		pid, err = start()
	}()

	<-done
	return pid, err
}

func (p *Protection) restrictThread() error {
	rules, err := newRuleset()
	if err != nil {
		return err
	}
	defer unix.Close(rules.fd)

	closed := p.closedDirs()
	for _, dir := range closed {
		if info, err := os.Stat(dir); err == nil {
			rules.closed = append(rules.closed, info)
		}
	}

	for _, path := range p.writablePaths(closed) {
		if err := rules.allow(path); err != nil {
			return err
		}
	}
	return rules.enforce()
}

// closedDirs returns the protected directories and all above them.
func (p *Protection) closedDirs() (dirs []string) {
	for _, dir := range p.Dirs {
		for ; !slices.Contains(dirs, dir); dir = filepath.Dir(dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// writablePaths returns the exceptions, and the entries of the directories above the protected ones.
func (p *Protection) writablePaths(closed []string) (paths []string) {
	for _, path := range p.Except {
		if resolved, err := filepath.EvalSymlinks(path); err == nil {
			paths = append(paths, resolved)
		}
	}

	for _, dir := range closed {
		if slices.ContainsFunc(p.Dirs, func(protected string) bool { return filename.Within(dir, protected) }) {
			continue
		}

		entries, _ := os.ReadDir(dir) // if this fails, its entries stay read-only
		for _, e := range entries {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

// ruleset is a set of Landlock's rules. It forbids all writes that no rule allows.
type ruleset struct {
	fd     int
	rights uint64        // the write rights that this kernel supports
	closed []os.FileInfo // directories that must get no rule, whatever path leads to them
}

func newRuleset() (*ruleset, error) {
	// Pass only the first field of unix.LandlockRulesetAttr, which the kernel accepts. The field's
	// name differs between versions of package unix.
	var rights uint64 = fileWrites | dirWrites
	if landlockVersion() < landlockWithTruncate {
		rights &^= unix.LANDLOCK_ACCESS_FS_TRUNCATE
	}

	fd, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&rights)), unsafe.Sizeof(rights), 0)
	if errno != 0 {
		return nil, os.NewSyscallError("landlock_create_ruleset", errno)
	}
	return &ruleset{fd: int(fd), rights: rights}, nil
}

// allow permits writes to a file, or below a directory. It follows no link, which could lead to a protected directory.
func (r *ruleset) allow(path string) error {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if isUnusable(err) {
		return nil
	}
	if err != nil {
		return os.NewSyscallError("open", err)
	}

	f := os.NewFile(uintptr(fd), path)
	defer f.Close()

	info, err := f.Stat()
	if err != nil { // its file system is broken, or closed to this user
		return nil
	}
	if slices.ContainsFunc(r.closed, func(dir os.FileInfo) bool { return os.SameFile(dir, info) }) {
		return nil
	}

	rule := unix.LandlockPathBeneathAttr{Allowed_access: r.rights, Parent_fd: int32(fd)}
	if !info.IsDir() {
		rule.Allowed_access &= fileWrites
	}

	// EBADFD: the file is one of the kernel's own, such as a namespace, which needs no rule.
	_, _, errno := unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, uintptr(r.fd), unix.LANDLOCK_RULE_PATH_BENEATH, uintptr(unsafe.Pointer(&rule)), 0, 0, 0)
	if errno != 0 && errno != unix.EBADFD {
		return os.NewSyscallError("landlock_add_rule", errno)
	}
	return nil
}

// enforce applies the rules to this thread, for the rest of its life.
func (r *ruleset) enforce() error {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return os.NewSyscallError("prctl", err)
	}

	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, uintptr(r.fd), 0, 0); errno != 0 {
		return os.NewSyscallError("landlock_restrict_self", errno)
	}
	return nil
}
