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

// Nets keep track of the processes that an agent's tasks start. They use the best way that
// this system allows: cgroups, else brands, else process groups and marks alone. A nil *Nets
// has marks alone.
type Nets struct {
	brood   Brood       // constant
	cgroups *cgroups    // nil: none
	brand   brand       // the part that the brands of all programs share; zero: no brands
	groups  *groupTable // nil: there are cgroups
	guest   *guest      // nil: programs have the agent's priority

	stopReaper context.CancelFunc
	reaper     sync.WaitGroup // the goroutine of reapOrphans

	used, closed atomic.Bool
	shortWaits   atomic.Int32 // how many more programs are expected to be short, see proc.endsSoon
}

// OpenNets opens the nets of an agent whose tasks run as u, or as the agent's own user if u
// is nil. b needs Dir, which must exist, and Mark. The caller must call Close.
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

// Brood returns the identity of the processes of the tasks.
func (n *Nets) Brood() Brood { return n.brood }

// NoMemoryLimit returns why Spec.MemoryBytes has no effect, or nil if it is a limit.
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
	syscall.Getrusage(who, &usage) // it fails only for another who
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// tracking is how the nets keep track of the processes of one program. It belongs to the goroutine
// that called Run.
type tracking struct {
	nets   *Nets
	cgroup *cgroup // nil: none
	number int     // of the program in nets.groups; 0: none
	brand  brand   // zero: none
}

// acquire begins to track a program. parentCgroup is as in a Spec.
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

// dropLostCgroup reports whether another process has removed the cgroup. The program is then tracked
// without one.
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
