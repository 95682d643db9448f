package prefetch

import (
	"context"
	"io"
	"slices"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/blob"
)

// maxWaiting limits the number of queued and announced tasks whose inputs are prefetched. Any
// further tasks fetch their inputs when they run.
const maxWaiting = 256

// Cache is where OpenFunc leaves the contents that it has fetched.
type Cache interface {
	// Has reports whether the blob with this hash is on this node. It must not block.
	Has(hash string) bool
	// Arrived returns how many bytes of a blob its running download has stored so far.
	Arrived(hash string) int64
	// Evict removes a complete or partial blob, unless it is in use. It must not block.
	Evict(hash string)
	// Settle waits until the space of evicted blobs has been freed.
	Settle()
	// Limit returns the size of the cache, and FreeBytes the free space of its disk.
	Limit() int64
	FreeBytes() int64
}

// OpenFunc opens the content c, fetching it from node unless it is in the Cache.
type OpenFunc func(ctx context.Context, node string, c *tasks.Content, kin blob.Kin) (io.ReadCloser, error)

// KinFunc returns the relatives of a content.
type KinFunc func(*tasks.Content) blob.Kin

// Urgency says how soon the inputs of a task are needed.
type Urgency int

// The urgencies, the highest first.
const (
	Running Urgency = iota
	Queued
	Announced
	urgencies
)

// Key identifies a task, and the node that has its inputs.
type Key struct {
	Node string
	Task tasks.ID
}

// wish lists the inputs of one task that weren't cached when the Fetcher learned of the task.
type wish struct {
	urgency Urgency
	inputs  []*input
	next    int // the inputs before this index need no download
}

// state is the progress of an input.
type state int

const (
	missing state = iota
	loading
	loaded
	leftToRunner // no prefetch needed: a runner asked for it, its download failed, or it is cached
)

// input is a content that one or more tasks need. Fetcher.mu guards it, except for constant fields.
type input struct {
	node    string        // constant
	content tasks.Content // constant
	kin     blob.Kin      // constant

	wishes  int // the number of tasks that need it
	state   state
	counted bool               // its size is part of Fetcher.aheadBytes
	stop    context.CancelFunc // cancels the download; nil unless one is running
	stopped chan struct{}      // closed when the download has ended

	progress progress // the progress of its download
}

// Fetcher downloads the inputs of a worker's upcoming tasks before they are needed.
type Fetcher struct {
	cache Cache
	open  OpenFunc
	wg    sync.WaitGroup
	wake  chan struct{} // makes run look for work

	// mu guards the fields below. It is not held over I/O.
	mu         sync.Mutex
	wishes     map[Key]*wish
	lines      [urgencies][]*wish // one queue for each urgency, the oldest first
	inputs     map[string]*input  // by hash
	downloads  []*input           // the inputs that are being downloaded
	openBytes  int64              // total size of the missing inputs for which runners are waiting
	aheadBytes int64              // total size of the inputs on disk that no runner has opened
	running    bool               // the goroutine of run exists
	closed     bool
}

// New returns a Fetcher. It starts nothing.
func New(cache Cache, open OpenFunc) *Fetcher {
	return &Fetcher{
		cache:  cache,
		open:   open,
		wake:   make(chan struct{}, 1),
		wishes: map[Key]*wish{},
		inputs: map[string]*input{},
	}
}

// Want adds a task with its inputs, or raises its urgency. It does not block.
func (f *Fetcher) Want(k Key, u Urgency, contents []tasks.Content, kinOf KinFunc) {
	f.mu.Lock()
	defer f.mu.Unlock()

	w := f.wishes[k]
	switch {
	case f.closed, w != nil && w.urgency <= u:
		return
	case w != nil:
		f.leaveLineLocked(w)
	case u != Running && len(f.lines[Queued])+len(f.lines[Announced]) >= maxWaiting:
		return
	default:
		w = &wish{inputs: f.missingLocked(k.Node, contents, kinOf)}
	}
	if len(w.inputs) == 0 {
		return
	}

	w.urgency = u
	f.wishes[k] = w
	f.lines[u] = append(f.lines[u], w)
	f.wakeLocked()
}

// missingLocked registers and returns an input for each of contents that isn't cached, or is cached
// only because it was prefetched for another task.
func (f *Fetcher) missingLocked(node string, contents []tasks.Content, kinOf KinFunc) (inputs []*input) {
	for _, c := range contents {
		in := f.inputs[c.Blob]
		if in == nil && f.cache.Has(c.Blob) {
			continue
		}

		if in == nil {
			in = &input{node: node, content: c, kin: kinOf(&c)}
			f.inputs[c.Blob] = in
		}
		in.wishes++
		inputs = append(inputs, in)
	}
	return inputs
}

// Forget removes a task, and the inputs that were fetched only for it and never opened. It does not block.
func (f *Fetcher) Forget(k Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.forgetLocked(k)
}

// Withdraw forgets a task that has only been announced. It does nothing if the task is already
// queued or running.
func (f *Fetcher) Withdraw(k Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if w := f.wishes[k]; w != nil && w.urgency == Announced {
		f.forgetLocked(k)
	}
}

// WithdrawAll forgets the announced tasks of all nodes for which from returns true.
func (f *Fetcher) WithdrawAll(from func(node string) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for k, w := range f.wishes {
		if w.urgency == Announced && from(k.Node) {
			f.forgetLocked(k)
		}
	}
}

func (f *Fetcher) forgetLocked(k Key) {
	w := f.wishes[k]
	if w == nil {
		return
	}

	delete(f.wishes, k)
	f.leaveLineLocked(w)
	for _, in := range w.inputs {
		in.wishes--
		if in.wishes == 0 {
			delete(f.inputs, in.content.Blob)
			f.discardLocked(in)
		}
	}
	f.wakeLocked()
}

func (f *Fetcher) leaveLineLocked(w *wish) {
	line := f.lines[w.urgency]
	i := slices.Index(line, w)
	f.lines[w.urgency] = slices.Delete(line, i, i+1)
}

// Open opens an input for a runner.
func (f *Fetcher) Open(ctx context.Context, node string, c *tasks.Content, kin blob.Kin) (io.ReadCloser, error) {
	if c.Size == execution.StreamSize {
		return f.open(ctx, node, c, kin)
	}

	stopped := f.claim(c.Blob)
	f.makeRoom(c.Size)

	// Wait for the download to close its file. The runner is then its only user, and can move it
	// instead of copying it.
	if stopped != nil {
		select {
		case <-stopped:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}

	if !f.cache.Has(c.Blob) {
		f.addOpen(c.Size)
		defer f.addOpen(-c.Size)
	}
	defer f.passOn(c.Blob)
	return f.open(ctx, node, c, kin)
}

// claim protects an input that a runner needs from being interrupted or removed. If the input is
// being downloaded, claim returns a channel that is closed when the download ends.
func (f *Fetcher) claim(hash string) (stopped <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()

	in := f.inputs[hash]
	if in == nil {
		return nil
	}

	f.uncountLocked(in)
	if in.state != missing || in.content.Size <= windowBytes { // a large missing input holds up later downloads until passOn
		in.state = leftToRunner
	}
	if in.stop == nil {
		return nil
	}
	return in.stopped
}

// passOn marks an input as opened by its runner, so that the downloads queued behind it can start.
func (f *Fetcher) passOn(hash string) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if in := f.inputs[hash]; in != nil {
		f.uncountLocked(in)
		in.state = leftToRunner
		f.wakeLocked()
	}
}

// addOpen adjusts the number of bytes for which runners are waiting. An increase interrupts large
// downloads for later tasks.
func (f *Fetcher) addOpen(bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.openBytes += bytes
	if bytes > 0 {
		f.interruptLocked()
	}
	f.wakeLocked()
}

// Close stops all downloads, and waits for them. Open still works afterwards.
func (f *Fetcher) Close() {
	f.mu.Lock()
	f.closed = true
	for k := range f.wishes {
		f.forgetLocked(k)
	}
	for _, in := range f.downloads {
		in.stop()
	}
	f.mu.Unlock()

	f.wg.Wait()
}
