package process

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// filter selects processes: those with a brand, and those whose environment had all of the
// marks when they started.
type filter struct {
	brand brand
	mask  uint64   // the bits of a brand that are not compared
	marks [][]byte // each begins with a NUL; a mark that is a whole entry also ends with one

	otherMark []byte // selects a process even without marks; nil if unused

	// pool is the directory name that the cgroup paths of all tasks contain, or empty if tasks have
	// no cgroups. If it is set, the filter selects only processes that have left these cgroups, as
	// su and sudo do to open a session, and their children.
	pool  string
	group int // the program's process group, or 0
	// caught are processes that were selected and are suspended.
	caught map[int]*os.Process
}

// newFilter returns a filter for the processes of one program.
func newFilter(marks []string, b brand) *filter {
	f := &filter{brand: b}
	for _, m := range marks {
		f.marks = append(f.marks, []byte("\x00"+m+"\x00"))
	}
	return f
}

// filter returns a filter for the processes of the program.
func (p *proc) filter() *filter {
	f := newFilter(p.s.Marks, p.tracking.brand)
	if p.tracking.cgroup != nil {
		f.pool = poolOf(p.tracking.nets.cgroups.dir)
		f.group = p.pid
	}
	return f
}

// poolOf returns the value of filter.pool for tasks whose cgroups are in dir.
func poolOf(dir string) string { return "/" + filepath.Base(dir) + "/" }

// filter returns a filter that selects the processes of all of the agent's tasks.
func (b *Brood) filter() *filter {
	f := &filter{brand: broodBrand(b.Dir), mask: taskBits}
	if b.Cgroup != "" {
		f.pool = poolOf(b.Cgroup)
	}
	if b.Mark != "" {
		f.marks = [][]byte{[]byte("\x00" + b.Mark)}
	}
	if b.OtherMark != "" {
		f.otherMark = []byte("\x00" + b.OtherMark)
	}
	return f
}

// subject is a process that filters look at. Each property is read once, when it is needed.
type subject struct {
	pid    int
	cgroup func() string
	limit  func() (uint64, bool)
	groups func() []uint32
	env    func() []byte
}

func newSubject(pid int) *subject {
	return &subject{
		pid:    pid,
		cgroup: sync.OnceValue(func() string { return cgroupOf(pid) }),
		limit:  sync.OnceValues(func() (uint64, bool) { return limitOf(pid) }),
		groups: sync.OnceValue(func() []uint32 { return groupsOf(pid) }),
		env:    sync.OnceValue(func() []byte { return environOf(pid) }),
	}
}

// empty reports whether the filter selects nothing.
func (f *filter) empty() bool { return f.brand == (brand{}) && len(f.marks) == 0 && f.otherMark == nil }

// selectsChildren reports whether a process may match because of its parent alone.
func (f *filter) selectsChildren() bool { return f.pool != "" && len(f.caught) > 0 }

func (f *filter) matches(p *subject) bool {
	if f.pool != "" {
		cgroup := p.cgroup()
		if strings.Contains(cgroup, f.pool) || f.isManaged(p.pid, cgroup) {
			return false
		}

		// A child of a process that was caught belongs to the task too.
		if f.selectsChildren() {
			if parent, _ := strconv.Atoi(statOf(p.pid)[statParent]); f.caught[parent] != nil {
				return true
			}
		}
	}

	if f.brand.limit != 0 {
		switch limit, exists := p.limit(); {
		case !exists:
			return false
		case limit&^f.mask == f.brand.limit:
			return true
		case limit&^taskBits == f.brand.limit&^taskBits:
			return false // another program of the same agent
		case f.mask == 0 && isBrand(limit):
			return false // a program of another agent, which has also set its own marks
		}
	}

	hasBrand := func(group uint32) bool { return group&^uint32(f.mask) == f.brand.group }
	if f.brand.group != 0 && slices.ContainsFunc(p.groups(), hasBrand) {
		return true
	}

	if f.otherMark != nil && bytes.Contains(p.env(), f.otherMark) {
		return true
	}
	for _, m := range f.marks {
		if !bytes.Contains(p.env(), m) {
			return false
		}
	}
	return len(f.marks) > 0
}

// isManaged reports whether a process has been handed to a service manager, as systemd-run --scope
// and podman do, and has also left the task's process group. Such a process no longer belongs to
// the task. A session scope doesn't count, because su and sudo open one without being asked.
func (f *filter) isManaged(pid int, cgroup string) bool {
	unit := path.Base(cgroup)
	if !strings.HasSuffix(unit, ".scope") || strings.HasPrefix(unit, "session-") {
		return false
	}

	group, _ := unix.Getpgid(pid)
	return group != f.group
}
