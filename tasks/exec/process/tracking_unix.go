//go:build unix

package process

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/scagent/scagent/tasks/exec/sandbox"
)

// Nets tracks the processes that an agent's tasks start, so that they can be found and killed. It
// uses the best method that the system allows: cgroups, else brands, else only process groups and
// marks. A nil *Nets uses only the last method.
type Nets struct {
	brood   Brood       // constant
	cgroups *cgroups    // nil: none
	brand   brand       // the bits that all programs' brands share; zero if brands aren't used
	groups  *groupTable // nil if cgroups are used instead
	guest   *guest      // nil: programs have the agent's priority

	stopReaper context.CancelFunc
	reaper     sync.WaitGroup // the goroutine of reapOrphans

	used, closed atomic.Bool
	shortWaits   atomic.Int32 // how many more programs are expected to be short, see proc.endsSoon
}

// OpenNets sets up process tracking for an agent whose tasks run as u, or as the agent's own user
// if u is nil. b.Dir and b.Mark must be set, and the directory must exist. The caller must call
// Close.
func OpenNets(b Brood, u *User, logger *slog.Logger) (*Nets, error) {
	n := &Nets{brood: b}
	var err error
	if n.cgroups, err = openCgroups(); err == nil {
		n.brood.Cgroup = n.cgroups.dir
	} else {
		logger.Debug("process: tasks have no cgroups", "err", err)
		if err := n.openBrands(u, logger); err != nil {
			return nil, err
		}
	}

	n.startReaper()
	return n, nil
}

// startReaper reaps orphans until Close.
func (n *Nets) startReaper() {
	ctx, stop := context.WithCancel(context.Background())
	n.stopReaper = stop
	n.reaper.Go(func() { reapOrphans(ctx, n.contains) })
}

// openBrands prepares brands and the groupTable, for an agent without cgroups.
func (n *Nets) openBrands(u *User, logger *slog.Logger) (err error) {
	if n.brand, err = openBrand(n.brood.Dir, u); err != nil {
		logger.Info("process: can't track a task's daemons if they clear their environment", "err", err)
	}
	return n.openGroups()
}

// Brood returns the Brood with which another process can find the processes of this agent's tasks.
func (n *Nets) Brood() Brood { return n.brood }

// NoMemoryLimit returns the reason why Spec.MemoryBytes has no effect, or nil if it is enforced.
func (n *Nets) NoMemoryLimit() error { return n.cgroups.noMemoryControl() }

// Close kills task processes that still run. The caller must wait until every Run has
// returned. Close may be called twice.
func (n *Nets) Close() error {
	sandbox.EndStarters()

	if n == nil {
		return nil
	}
	if wasClosed := n.closed.Swap(true); wasClosed {
		return nil
	}

	err := n.cgroups.close()
	if n.used.Load() {
		n.brood.filter().kill(findAll)
	}

	n.stopReaper()
	n.reaper.Wait()
	n.guest.close()

	if n.groups != nil {
		err = errors.Join(err, n.groups.file.Close())
	}
	return err
}

// awaitTurn waits until a guest may start its next program, ctx ends or kill is closed.
func (n *Nets) awaitTurn(ctx context.Context, kill <-chan struct{}) {
	if n != nil {
		n.guest.awaitTurn(ctx, kill)
	}
}

// usageOf returns the processor time that getrusage(2) reports.
func usageOf(who int) time.Duration {
	var usage syscall.Rusage
	syscall.Getrusage(who, &usage) // fails only if who is invalid
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// tracking is the cgroup, number and brand by which Nets follows the processes of one program. It
// belongs to the goroutine that called Run.
type tracking struct {
	nets   *Nets
	cgroup *cgroup // nil: none
	number int     // the program's entry in nets.groups, or 0
	brand  brand   // zero: none
}

// acquire begins to track a program. If parentCgroup isn't empty, the program's cgroup is created
// inside it.
func (n *Nets) acquire(parentCgroup string) tracking {
	if n == nil {
		n = new(Nets)
	}
	n.used.Store(true)

	h := tracking{nets: n, cgroup: n.cgroups.acquireBelow(parentCgroup), number: n.groups.acquire()}
	h.brand = n.brand.of(h.number)
	return h
}

// use makes a process start with the cgroup and the brand.
func (h *tracking) use(attr *syscall.SysProcAttr) {
	h.cgroup.use(attr)
	h.brand.use(attr)
}

// dropLostCgroup checks whether another process has removed the program's cgroup. If so, it
// switches to tracking the program without one, and returns true.
func (h *tracking) dropLostCgroup() bool {
	if !h.cgroup.removed() {
		return false
	}

	h.nets.cgroups.release(h.cgroup)
	h.cgroup = nil
	return true
}

// record stores the process group of the program, so that another process can kill it when the
// agent is dead. The caller records 0 before it reaps the main process, since the id of the group
// may be reused afterwards.
func (h *tracking) record(pgid int) { h.nets.groups.set(h.number, pgid) }

// release gives the cgroup and the number back to the nets. Without a cgroup, all processes of the
// program must have ended.
func (h *tracking) release() {
	h.nets.cgroups.release(h.cgroup)
	h.nets.groups.release(h.number)
}
