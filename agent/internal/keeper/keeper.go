package keeper

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/release"
)

// Name is the name of the keepers' node, the extra member of the pool that runs on their leader.
const Name = "pool"

// Host is a node of the pool.
type Host struct {
	Node string `json:"node"` // its id
	Name string `json:"name"`
}

// Config configures a Keeper. All fields are required, except Cluster, RaftTransport, TravelTime,
// Remembered, OwnRetention, Caches and Logger.
type Config struct {
	Dir     string // the replica's directory; exists while this host is a keeper
	Self    Host
	Release release.Number // of this program
	// Cluster is the name of the cluster. A replica that was set aside can only be opened in a
	// different cluster.
	Cluster string

	// Transport sends requests to nodes that may submit. The hosts of URLs are node ids.
	Transport http.RoundTripper
	// RaftTransport carries Raft messages over separate connections, so that file transfers can't
	// use up all the connections and delay a heartbeat. It defaults to Transport.
	RaftTransport http.RoundTripper
	// Sender returns the id of the node that has sent a request.
	Sender func(*http.Request) string
	// WhilePresent returns a context that also ends when a node leaves the pool.
	WhilePresent func(ctx context.Context, node string) (context.Context, context.CancelFunc)
	// Alive reports whether a node is a member that is not suspected to have failed.
	Alive func(node string) bool
	// TravelTime returns how much to add to timeouts for a distant node, as
	// membership.Pool.TravelTime does.
	TravelTime func(node string) time.Duration

	// Announce tells the pool whether this host is a keeper. Announced returns the members that
	// have announced themselves as keepers, including failed ones. While none of them is present,
	// it also returns the keepers that this host remembers.
	Announce  func(keeps bool)
	Announced func() []Host
	// Remembered returns the keepers that this host last knew of.
	Remembered func() []Host
	// Forget makes this host stop waiting for keepers that were ended without its knowledge. The
	// arguments are the id of their node and its last boot id.
	Forget func(pool, boot string)
	// Candidates returns the other members that are alive, and may have been keepers.
	Candidates func() []Host

	// Lead runs the keepers' node until ctx is done. If it returns while this host is still the
	// leader, it is called again.
	Lead func(ctx context.Context, t *Term) error

	// OwnRetention returns the retention limits that the user has set on this host, with 0 for any
	// that aren't set. It may be nil.
	OwnRetention func() Retention

	// FreeBytes returns the free space on the disk of a directory.
	FreeBytes func(dir string) int64
	// Caches are the agent's caches on the same disk, whose unused entries count as free space. It
	// may be nil.
	Caches *budget.Budget

	Logger *log.Logger
}

// Keeper is the part of an agent that can be a keeper. It has neither files nor goroutines until the host becomes one.
type Keeper struct {
	cfg     Config
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	replica atomic.Pointer[replica] // nil if this host isn't a keeper, or has a fault
	fault   atomic.Pointer[fault]   // set if this host is a keeper whose replica is unusable

	startedEmpty atomic.Bool // this host has had no replica since it started

	changing sync.Mutex     // is held while the replica is opened, closed or removed
	stateDir fs.FileInfo    // the parent of Config.Dir at the start; guarded by changing
	wg       sync.WaitGroup // goroutines that watch or remove the replica

	mu        sync.Mutex // guards displaced
	displaced []string   // former keepers that have set their replicas aside
}

// New returns a Keeper. It opens nothing until Start is called.
func New(cfg Config) *Keeper {
	k := &Keeper{cfg: cfg}
	k.ctx, k.cancel = context.WithCancel(context.Background())

	_, err := os.Stat(cfg.Dir)
	k.startedEmpty.Store(errors.Is(err, fs.ErrNotExist))
	return k
}

// Start opens the replica if this host has one.
func (k *Keeper) Start() error {
	k.changing.Lock()
	defer k.changing.Unlock()

	k.stateDir, _ = os.Stat(filepath.Dir(k.cfg.Dir)) // nil after an error
	if err := os.RemoveAll(k.cfg.Dir + removedSuffix); err != nil {
		return err
	}
	if _, err := os.Stat(k.cfg.Dir); errors.Is(err, fs.ErrNotExist) || k.replica.Load() != nil {
		return nil
	}

	prepare, err := k.prepareAside()
	if err != nil {
		return fmt.Errorf("keeper: %w", err)
	}
	err = k.openStored(prepare)
	if errors.Is(err, errNoState) {
		k.startedEmpty.Store(true)
		return k.discardStateless()
	}
	if err == nil {
		return nil
	}

	k.setFault(err)
	if errors.Is(err, errBackup) {
		k.log().Warn("keeper: this host's copy of the jobs is a backup, which the other keepers will replace if they have a majority " +
			"(if they are lost, run: scagent keep -recover)")
		return nil
	}
	if isLoss(err) {
		return fmt.Errorf("keeper: %w; note: the other keepers will replace this copy if they have a majority (see: scagent keep)", err)
	}
	return fmt.Errorf("keeper: %w (fix the cause, and restart the agent)", err)
}

// startPatience is how long awaitStart waits. It exceeds the time by which an agent delays Start
// when its state directory was copied from elsewhere.
const startPatience = 30 * time.Second

// awaitStart waits while this host has a replica that Start has not examined.
func (k *Keeper) awaitStart(ctx context.Context) {
	wake.Until(ctx, tickInterval, startPatience, func() bool {
		_, err := os.Stat(k.cfg.Dir)
		return err != nil || k.replica.Load() != nil || k.fault.Load() != nil
	})
}

// Close stops the keeper. If the keepers' node is running here, it stops as if it had crashed, and
// another keeper takes it over.
func (k *Keeper) Close() {
	k.cancel()
	k.changing.Lock()
	k.closeReplica()
	k.changing.Unlock()
	k.wg.Wait()
}

// open opens and starts the replica. If prepare isn't nil, it can modify the storage first. The
// caller holds k.changing.
func (k *Keeper) open(prepare func(*storage) error) error {
	if err := k.ctx.Err(); err != nil {
		return err
	}

	r, err := openReplica(k, prepare)
	if err != nil {
		return err
	}

	k.replica.Store(r)
	k.startedEmpty.Store(false)
	k.fault.Store(nil)
	k.cfg.Announce(true)
	k.wg.Go(func() { k.watch(r) })
	k.wg.Go(func() { k.watchForMissedEnd(r) })
	return nil
}

func (k *Keeper) closeReplica() {
	if r := k.replica.Swap(nil); r != nil {
		r.close()
	}
}

// removedSuffix marks a directory that is being removed, so that a crash never leaves half a replica.
const removedSuffix = ".removed"

// remove closes and deletes the replica. The caller holds k.changing.
func (k *Keeper) remove() error {
	k.closeReplica()
	k.fault.Store(nil)
	k.cfg.Announce(false)

	if err := os.Rename(k.cfg.Dir, k.cfg.Dir+removedSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.RemoveAll(k.cfg.Dir + removedSuffix)
}

// checkReplace checks that the replica about to be replaced is the expected one: it must be open
// and have the given Raft ID, or not exist if id is 0. This keeps a replica that is merely closed,
// because the agent is starting or stopping, from being mistaken for a lost one. The caller holds
// k.changing.
func (k *Keeper) checkReplace(id uint64) error {
	_, err := os.Stat(k.cfg.Dir)
	onDisk := !errors.Is(err, fs.ErrNotExist)
	r := k.replica.Load()
	isOpen := r != nil && r.ID == id
	if isOpen || id == 0 && !onDisk {
		return k.ctx.Err()
	}
	return errors.New("the host has just become a keeper, or its agent is starting or stopping; hint: try again")
}

// create replaces the replica by an empty one. The caller holds k.changing.
func (k *Keeper) create(s state) error {
	if err := k.remove(); err != nil {
		return err
	}
	if err := k.open(func(st *storage) error { return <-st.setState(s) }); err != nil {
		return errors.Join(err, k.remove())
	}
	return nil
}

// retireRestored sets r aside, unless another replica has taken its place. The leader then sends a new copy.
func (k *Keeper) retireRestored(r *replica) {
	k.dispose(r, 0, func() error { return k.setAside(reasonRestored) })
}

// dispose calls remove after a delay, with k.changing held, if r still is the replica.
func (k *Keeper) dispose(r *replica, delay time.Duration, remove func() error) {
	k.wg.Go(func() {
		if !wake.Wait(k.ctx, time.After(delay)) {
			return
		}

		k.changing.Lock()
		defer k.changing.Unlock()
		if k.replica.Load() != r {
			return
		}
		if err := remove(); err != nil {
			k.log().Error("keeper: can't delete this host's copy of the jobs", "err", err)
		}
	})
}

func (k *Keeper) log() *slog.Logger { return logs.From(k.cfg.Logger) }
