package lazyfs

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/catalog"
)

// Name is the name of the helper process that runs Main.
const Name = "view"

// idleTime is how long a view outlasts its last use.
const idleTime = 2 * time.Minute

// ErrNoFUSE is wrapped by the error of Use on a host that cannot mount a view.
var ErrNoFUSE = errors.New("has no FUSE")

// Source fetches the contents of one snapshot from one master. It is safe for concurrent use.
type Source interface {
	// Path downloads a content if necessary, and returns the path of a file that contains it. The
	// file stays valid until Close. Path keeps waiting while the master is unreachable.
	Path(ctx context.Context, run tasks.ID, c catalog.Packed) (string, error)
	// FetchAhead starts downloading contents that tasks are likely to need. It doesn't block.
	FetchAhead(run tasks.ID, contents []catalog.Packed)
	// IsAway reports whether the master is currently missing from the pool.
	IsAway() bool
	Close()
}

// Config configures Views.
type Config struct {
	// Open returns the Source of a snapshot, which is identified by the hash of its listing. If
	// Open is nil, Views.Use returns ErrNoFUSE.
	Open func(master, listing string) Source
	// UID and GID own all files.
	UID, GID int
	// Budget ends idle views when the disk is full.
	Budget *budget.Budget
	// Fallbacks records why a snapshot has to be downloaded in full or mounted again. It may be
	// nil.
	Fallbacks *fallback.Log
	// Unmounted is for a test network. Views then have no server, and their programs call Use.ReadFile.
	Unmounted bool
}

// Views manages a worker's mounted snapshots, called views. It is safe for concurrent use.
type Views struct {
	cfg Config

	mu     sync.Mutex // held while a server starts
	open   map[viewKey]*view
	noFUSE error // why the first server could not mount
}

type viewKey struct{ master, listing string }

// New returns Views. It starts nothing.
func New(cfg Config) *Views { return &Views{cfg: cfg, open: map[viewKey]*view{}} }

// Use returns a handle on an attempt's snapshot, and mounts the snapshot if necessary. hash is the
// hash of the listing l. The error wraps ErrNoFUSE if this host can't mount it. The caller must
// close the Use.
func (vs *Views) Use(a *execution.Attempt, hash string, l *catalog.Listing) (*Use, error) {
	vs.mu.Lock()
	defer vs.mu.Unlock()

	key := viewKey{a.CallerID, hash}
	v := vs.open[key]
	if v != nil && v.isBroken() {
		vs.cfg.Fallbacks.Note(fallback.SnapshotServerEnded, nil, "run", a.Run)
		v = nil
	}

	if v == nil {
		var err error
		v, err = vs.startLocked(key, l)
		if errors.Is(err, ErrNoFUSE) {
			vs.cfg.Fallbacks.Note(fallback.SnapshotNoFUSE, err, "run", a.Run)
		}
		if err != nil {
			return nil, err
		}
		vs.open[key] = v
	}

	v.holds++
	u := v.newUse()
	u.WorkFor(a)
	return u, nil
}

func (vs *Views) startLocked(key viewKey, l *catalog.Listing) (*view, error) {
	if vs.noFUSE != nil {
		return nil, vs.noFUSE
	}
	if vs.cfg.Open == nil {
		return nil, ErrNoFUSE
	}
	if !vs.cfg.Unmounted {
		if err := checkDevice(); err != nil {
			return nil, err
		}
	}

	root, err := l.Root()
	if err != nil {
		return nil, err
	}

	v := &view{views: vs, key: key, root: root, source: vs.cfg.Open(key.master, key.listing), uses: map[*Use]bool{}}
	v.misses = map[tasks.ID]*runMisses{}
	v.sections = map[string]bool{}
	for _, section := range l.Sections {
		v.sections[section.Path] = true
	}

	v.ctx, v.cancel = context.WithCancel(context.Background())
	if vs.cfg.Unmounted {
		return v, nil
	}

	if v.server, err = startServer(v, &order{Listing: l.Encode(), UID: vs.cfg.UID, GID: vs.cfg.GID}); err != nil {
		v.cancel()
		v.source.Close()
	}
	if errors.Is(err, ErrNoFUSE) {
		vs.noFUSE = err
	}
	return v, err
}

// release ends one hold on a view, and closes the view if it was the last.
func (vs *Views) release(v *view) {
	vs.mu.Lock()
	v.holds--
	isLast := v.holds == 0
	if isLast && vs.open[v.key] == v {
		delete(vs.open, v.key)
	}
	vs.mu.Unlock()

	if isLast {
		v.close()
	}
}

// Close closes all views. Call it only after all tasks have ended.
func (vs *Views) Close() {
	vs.mu.Lock()
	open := vs.open
	vs.open = map[viewKey]*view{}
	vs.mu.Unlock()

	for _, v := range open {
		v.close()
	}
}

// order is the configuration that the server reads from its standard input, as JSON.
type order struct {
	Listing  []byte
	UID, GID int
}

// server is the agent's side of the process that serves a view.
type server interface {
	// cloneMount returns a copy of the mount that is attached nowhere.
	cloneMount() (*os.File, error)
	// ping returns an error unless the server still answers.
	ping() error
	// forgetMisses makes the kernel forget the failed lookups, so that later tasks trigger them
	// again.
	forgetMisses()
	// close ends the process, and waits for that.
	close()
}

// view is a mount of one snapshot from one master, shared by all tasks that use it.
type view struct {
	views    *Views
	key      viewKey
	root     *catalog.Node
	sections map[string]bool // the paths of the snapshot's sections
	source   Source
	server   server // nil with Config.Unmounted
	ctx      context.Context
	cancel   context.CancelFunc

	holds   int // guarded by Views.mu
	closing sync.Once

	mu      sync.Mutex // guards the fields below, and the mutable fields of each Use
	uses    map[*Use]bool
	failure error    // set once the server has ended
	lastRun tasks.ID // the run of the latest attempt
	misses  map[tasks.ID]*runMisses
}

func (v *view) isBroken() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.failure != nil
}

// failAll fails every Use of the view, after an error that may have affected any task. With
// isFinal, the view itself becomes unusable too.
func (v *view) failAll(err error, isFinal bool) {
	v.mu.Lock()
	defer v.mu.Unlock()

	if isFinal {
		v.failure = err
	}
	for u := range v.uses {
		u.failLocked(err)
	}
}

func (v *view) currentRun() tasks.ID {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.lastRun
}

func (v *view) close() {
	v.closing.Do(func() {
		v.cancel()
		if v.server != nil {
			v.server.close()
		}
		v.source.Close()
	})
}
