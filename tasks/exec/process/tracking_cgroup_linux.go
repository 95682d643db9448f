package process

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/tasks/store/filelock"
)

const (
	cgroupPrefix = "scagent."
	// dyingWait is how long killed processes may take to leave a cgroup that is used again.
	dyingWait = 20 * time.Millisecond
)

// cgroups is a pool of cgroups (version 2) below the agent's own cgroup. Each program that runs
// has one. Empty cgroups are used again, since that is cheaper than making new ones. A nil
// *cgroups has no cgroups.
type cgroups struct {
	// dir is the parent of the pool's cgroups. Writing 1 to its cgroup.kill kills all their
	// processes. It is constant.
	dir string
	// noMemory is the reason why the cgroups cannot control memory, or nil if they can. It is
	// constant.
	noMemory error

	// mu guards the fields below. It is not held over I/O.
	mu   sync.Mutex
	lock *os.File // the directory, locked while this agent lives; nil once closed
	free []*cgroup
	made int // how many cgroups were created; each is named after its number
}

// cgroup is one cgroup. It belongs to the goroutine that acquired it. A nil *cgroup stands
// for none.
type cgroup struct {
	path   string
	dir    *os.File
	killer *os.File // cgroup.kill
	events *os.File // cgroup.events
	spent  bool     // it was killed or removed, and must not be used again
}

// openCgroups makes a directory for cgroups below the agent's own cgroup. It also removes the
// cgroups of dead agents, and kills the processes in them. The error says why the agent cannot
// have cgroups.
func openCgroups() (*cgroups, error) {
	base, err := baseCgroup()
	if err != nil {
		return nil, fmt.Errorf("cgroups: %w", err)
	}

	removeDead(base)

	dir, lock, err := makeLocked(base)
	if err != nil {
		return nil, fmt.Errorf("cgroups: %w", err)
	}

	c := &cgroups{dir: dir, lock: lock}
	if err := c.try(); err != nil {
		c.close()
		return nil, fmt.Errorf("cgroups: %s: %w", dir, err)
	}

	c.noMemory = controlMemory(base, dir)
	return c, nil
}

// baseCgroup returns the cgroup in which the agent was started.
var baseCgroup = openOnce(ownCgroup)

// makeLocked makes a directory for the cgroups of an agent, and locks it. Before the lock,
// another agent that starts may remove the directory, because it seems to be that of a dead
// agent. makeLocked then makes another directory.
func makeLocked(base string) (dir string, lock *os.File, err error) {
	for {
		if dir, err = os.MkdirTemp(base, cgroupPrefix); err != nil {
			return "", nil, err
		}
		lock, err = lockDir(dir)
		switch {
		case err == nil && isAt(lock, dir):
			return dir, lock, nil
		case err == nil:
			lock.Close()
		case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, filelock.ErrLocked):
			os.Remove(dir)
			return "", nil, err
		}
	}
}

// isAt reports whether the open file is still the one at path.
func isAt(f *os.File, path string) bool {
	is, err := f.Stat()
	at, err2 := os.Lstat(path)
	return err == nil && err2 == nil && os.SameFile(is, at)
}

// try returns an error if no process can be started in a cgroup of the pool.
func (c *cgroups) try() error {
	g, err := newCgroup(c.dir + "/0")
	if err != nil {
		return err
	}
	defer os.Remove(g.path)
	defer g.closeFiles()

	var attr syscall.SysProcAttr
	g.use(&attr)
	if err := tryStart(&attr); err != nil {
		return fmt.Errorf("start a process in one: %w", err)
	}
	return nil
}

// close kills all processes in the pool's cgroups, and removes the cgroups. A Run that is still in
// progress releases its own cgroup as usual. close may be called twice.
func (c *cgroups) close() error {
	if c == nil {
		return nil
	}

	c.mu.Lock()
	free := c.free
	lock := c.lock
	c.free = nil
	c.lock = nil
	c.mu.Unlock()

	for _, g := range free {
		g.closeFiles()
	}

	err := removeCgroup(c.dir)
	lock.Close()
	return err
}

// acquire returns an empty cgroup, or nil if it can't provide one.
func (c *cgroups) acquire() *cgroup {
	if c == nil {
		return nil
	}

	c.mu.Lock()
	if n := len(c.free); n > 0 {
		defer c.mu.Unlock()
		g := c.free[n-1]
		c.free = c.free[:n-1]
		return g
	}

	c.made++
	path := fmt.Sprintf("%s/%d", c.dir, c.made)
	c.mu.Unlock()

	g, _ := newCgroup(path) // fails if the pool is closed, or the machine is out of resources
	return g
}

// acquireBelow returns a new cgroup inside the cgroup at parent. Its processes count against the
// parent's memory, but can be killed separately. If parent is empty, or nesting fails, it returns
// an ordinary cgroup from the pool.
func (c *cgroups) acquireBelow(parent string) *cgroup {
	if parent == "" {
		return c.acquire()
	}

	g, err := newCgroup(parent + "/" + rand.Text())
	if err != nil { // the depth of cgroups may be limited
		return c.acquire()
	}

	g.spent = true
	return g
}

// location returns the path of the cgroup, or "" for none.
func (g *cgroup) location() string {
	if g == nil {
		return ""
	}
	return g.path
}

// release kills the processes that are left in the cgroup, and returns the cgroup to the pool.
// A cgroup whose processes were killed is not used again, because the kernel may at once kill
// new processes in it. Linux 6.18 does so: it compares how often the cgroup and its parent were
// killed.
func (c *cgroups) release(g *cgroup) {
	if g == nil {
		return
	}

	if !g.awaitEmpty(dyingWait) {
		g.kill()
	}

	c.mu.Lock()
	reuse := c.lock != nil && !g.spent
	if reuse {
		c.free = append(c.free, g)
	}
	c.mu.Unlock()

	if !reuse {
		g.closeFiles()
		os.Remove(g.path) // fails if a process is stuck in the kernel; close tries again
	}
}

// newCgroup makes a cgroup and opens its files.
func newCgroup(path string) (*cgroup, error) {
	if err := os.Mkdir(path, 0o755); err != nil {
		return nil, err
	}

	g, err := openCgroup(path)
	if err != nil {
		os.Remove(path)
	}

	os.WriteFile(path+"/memory.oom.group", []byte("1"), 0) // fails without the memory controller
	return g, err
}

// openCgroup opens the files of a cgroup.
func openCgroup(path string) (*cgroup, error) {
	g := &cgroup{path: path}
	if err := g.openFiles(); err != nil {
		g.closeFiles()
		return nil, err
	}
	return g, nil
}

func (g *cgroup) openFiles() (err error) {
	if g.dir, err = os.Open(g.path); err != nil {
		return err
	}
	if g.killer, err = os.OpenFile(g.path+"/cgroup.kill", os.O_WRONLY, 0); err != nil {
		return err
	}
	g.events, err = os.Open(g.path + "/cgroup.events")
	return err
}

func (g *cgroup) closeFiles() {
	for _, f := range []*os.File{g.dir, g.killer, g.events} {
		f.Close() // harmless if it is nil
	}
}

// use makes a process start in the cgroup.
func (g *cgroup) use(attr *syscall.SysProcAttr) {
	if g != nil {
		attr.UseCgroupFD = true
		attr.CgroupFD = int(g.dir.Fd())
	}
}

// kill kills all processes in the cgroup, and waits a bounded time for their death. It returns the
// names of their programs.
func (g *cgroup) kill() (names []string) {
	if g == nil {
		return nil
	}

	for _, pid := range g.processes() {
		names = append(names, programOf(pid))
	}

	g.spent = true
	if _, err := unix.Pwrite(int(g.killer.Fd()), []byte("1"), 0); err == nil {
		g.awaitEmpty(time.Second)
	}
	return names
}

// removed reports whether another process has removed the cgroup.
func (g *cgroup) removed() bool {
	if g == nil {
		return false
	}

	_, err := os.Stat(g.path)
	g.spent = g.spent || err != nil
	return err != nil
}

// processes returns the processes in the cgroup that have not ended.
func (g *cgroup) processes() []int {
	if g == nil || !g.populated() {
		return nil
	}
	b, _ := os.ReadFile(g.path + "/cgroup.procs") // if this fails, the processes aren't listed
	return parsePIDs(strings.Fields(string(b)))
}

func (g *cgroup) populated() bool {
	var buf [128]byte
	n, err := unix.Pread(int(g.events.Fd()), buf[:], 0)
	return err == nil && bytes.Contains(buf[:n], []byte("populated 1"))
}

// awaitEmpty waits until no process is in the cgroup, and reports whether that is so within
// the limit.
func (g *cgroup) awaitEmpty(limit time.Duration) bool {
	for end := time.Now().Add(limit); g.populated(); {
		left := time.Until(end)
		if left <= 0 {
			return false
		}

		unix.Poll([]unix.PollFd{{Fd: int32(g.events.Fd()), Events: unix.POLLPRI}}, int(left.Milliseconds())+1)
	}
	return true
}

// ownCgroup returns the directory of this process's cgroup.
func ownCgroup() (string, error) {
	self, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", err
	}

	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return "", err
	}
	return findCgroup(string(self), string(mounts))
}

// Indexes of the fields of a line of mountinfo, see proc_pid_mountinfo(5).
const (
	mountRoot  = 3
	mountPoint = 4
)

// findCgroup finds the directory of a version 2 cgroup. Its path is in a line "0::/path" of
// /proc/self/cgroup, and the mount point in mountinfo.
func findCgroup(self, mounts string) (string, error) {
	_, path, found := strings.Cut("\n"+self, "\n0::")
	if !found {
		return "", errors.New("this system doesn't have cgroup v2")
	}
	path, _, _ = strings.Cut(path, "\n")

	for line := range strings.Lines(mounts) {
		front, back, _ := strings.Cut(line, " - ")
		fields := strings.Fields(front)
		if !strings.HasPrefix(back, "cgroup2 ") || len(fields) <= mountPoint {
			continue
		}

		rel, err := filepath.Rel(fields[mountRoot], path)
		if err == nil && filepath.IsLocal(rel) {
			return filepath.Join(fields[mountPoint], rel), nil
		}
	}

	return "", errors.New("no cgroup v2 file system is mounted for this process")
}

// removeDead removes the cgroups of agents that no longer hold their lock.
func removeDead(base string) {
	dirs, _ := filepath.Glob(filepath.Join(base, cgroupPrefix+"*"))
	for _, dir := range dirs {
		if lock, err := lockDir(dir); err == nil {
			removeCgroup(dir) // if this fails, the next start tries again
			lock.Close()
		}
	}
}

func lockDir(dir string) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}

	if err := filelock.TryLock(f); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// removeCgroup kills all processes in a cgroup and below it, and removes it. It is no error if a
// Run removes its own cgroup meanwhile.
func removeCgroup(dir string) error {
	g, err := openCgroup(dir)
	if err == nil {
		g.kill()
		g.closeFiles()
	}

	subs, _ := filepath.Glob(dir + "/*/cgroup.procs")
	for _, s := range subs {
		err = errors.Join(err, removeCgroup(filepath.Dir(s)))
	}

	rerr := os.Remove(dir)
	if errors.Is(rerr, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, rerr)
}
