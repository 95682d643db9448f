package bus

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// Config configures a Bus. All fields except Logger are required.
type Config struct {
	Self Peer

	// Gossip broadcasts a message of at most about 700 bytes by gossip. The message replaces the
	// previous one.
	Gossip func(msg []byte) error
	// Tell sends a message of at most about 700 bytes to one node in a packet, which may be lost.
	Tell func(node string, msg []byte) error
	// Client reaches nodes over HTTP: the host of a URL is the id of the node.
	Client *http.Client

	// Peers returns the other nodes that are present in the pool, Peer returns one of them,
	// and Count their number.
	Peers func() []Peer
	Peer  func(node string) (Peer, bool)
	Count func() int
	// While returns a child of ctx that is also cancelled when the node leaves the pool or fails.
	While func(ctx context.Context, node string) (context.Context, context.CancelFunc)

	// Deliver is called for each received event. Events from the same sender are delivered in
	// order. The Bus holds a lock during the call, so Deliver must neither block nor call the Bus.
	Deliver func(Event)
	// Answer answers a request, or returns ErrNoAnswer. At most maxAnswers calls run at once.
	Answer func(ctx context.Context, e Event) (message.Data, error)

	Logger *log.Logger
}

func (c *Config) log() *slog.Logger { return logs.From(c.Logger) }

// Errors of events and requests.
var (
	ErrNoMatch  = message.ErrNoMatch
	ErrClosed   = message.ErrClosed
	ErrNoAnswer = errors.New("nothing on that host answers this request")
	ErrBusy     = errors.New("it's already handling too many requests")
	ErrGone     = errors.New("it's no longer in the pool")
)

// A node limits the rate at which it sends events, so that even an endless loop of events leaves
// bandwidth for gossip and tasks on any network. Senders wait when they reach the limit. A
// broadcast is counted once for each node.
const (
	sendRate  = 32 << 20 // bytes a second
	sendBurst = 64 << 20 // bytes
	minCost   = 256      // bytes that an event is charged at least, per receiver
)

// Bus sends and receives the events of one node.
type Bus struct {
	cfg   Config
	began time.Time
	limit *rate.Limiter // limits the bytes that this node sends

	ctx      context.Context // cancelled by Close
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	news     wake.Signal   // the log has grown
	newcomer wake.Signal   // a node has joined or returned, and may not know the newest head
	pulls    chan struct{} // semaphore for the pulls in progress
	greets   chan struct{} // semaphore for the newcomers that are being sent the head directly
	answers  chan struct{} // semaphore for the requests that are being answered

	lamport clock

	// mu guards the fields below. It is held while Config.Deliver runs.
	mu      sync.Mutex
	log     outLog
	direct  uint64             // number of the last direct event
	streams map[string]*stream // by sender
	stats   Stats
}

// Stats count what a Bus has done.
type Stats struct {
	SentToAll, SentDirect uint64 // events sent; an event to several nodes counts once
	Received              uint64 // events received from other nodes
	Missed                uint64 // events that their sender no longer had when this node asked for them
	Pulls, PullErrors     uint64 // requests to senders for their events
	Malformed             uint64 // messages that could not be decoded
}

// New returns a Bus. Start starts it.
func New(cfg Config) *Bus {
	b := &Bus{
		cfg:      cfg,
		began:    time.Now(),
		limit:    rate.NewLimiter(sendRate, sendBurst),
		news:     wake.New(),
		newcomer: wake.New(),
		pulls:    make(chan struct{}, maxPulls),
		greets:   make(chan struct{}, maxGreets),
		answers:  make(chan struct{}, maxAnswers),
		streams:  make(map[string]*stream),
	}
	b.ctx, b.cancel = context.WithCancel(context.Background())
	return b
}

// Start starts the goroutine that announces events to all.
func (b *Bus) Start() { b.wg.Go(b.announce) }

// Close stops the Bus, and waits for everything but calls of Config.Answer.
func (b *Bus) Close() {
	b.mu.Lock()
	b.cancel() // under the lock, so that no goroutine starts after Wait
	b.mu.Unlock()
	b.wg.Wait()
}

// Stats returns the counters.
func (b *Bus) Stats() Stats {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.stats
}

// SendAll broadcasts an event to all members, including this node, and returns without waiting for
// them to receive it. It blocks while this node is over its sending limit (sendRate). Every member
// that can reach this node receives the event once, after this node's earlier events. That usually
// takes less than a second, or longer if packets or connections are lost.
func (b *Bus) SendAll(ctx context.Context, name string, d message.Data) error {
	if err := b.admit(ctx, name, d, 1+b.cfg.Count()); err != nil {
		return err
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	if b.ctx.Err() != nil {
		return ErrClosed
	}

	lamport := b.lamport.Add(1)
	b.log.add(item{lamport: lamport, at: time.Now(), name: name, data: d})
	b.stats.SentToAll++
	b.cfg.Deliver(Event{Name: name, From: b.cfg.Self.ID, Lamport: lamport, Data: d})
	b.news.Send()
	return nil
}

// admit validates an event, and waits until the rate limit allows sending it to the given number of
// nodes.
func (b *Bus) admit(ctx context.Context, name string, d message.Data, nodes int) error {
	if d.Len() > MaxDataBytes {
		return fmt.Errorf("%w: %d bytes, and the limit is %d; hint: upload a file with a task instead, or send a name to fetch it by", ErrTooLarge, d.Len(), MaxDataBytes)
	}
	if err := message.CheckName(name); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil { // checked first, so that the error doesn't blame the rate limit
		return err
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(b.ctx, cancel)()

	for cost := max(minCost, d.Len()) * nodes; cost > 0; cost -= sendBurst {
		if err := b.limit.WaitN(ctx, min(cost, sendBurst)); err != nil {
			if b.ctx.Err() != nil {
				return ErrClosed
			}
			return fmt.Errorf("events are being sent faster than the limit of %d MB a second: %w", sendRate>>20, err)
		}
	}
	return nil
}

// Greet must be called when a node joins or returns. The Bus then announces its newest events
// again, in case the node missed them, and pulls any of the node's events that it lacks.
func (b *Bus) Greet(node string) {
	b.repeatHeadFor(node)

	b.mu.Lock()
	defer b.mu.Unlock()
	if s := b.streams[node]; s != nil {
		b.pullLocked(s, false)
	}
}

// maxLeap is how far a message can advance the clock. No pool sends that many events. A forged
// time near the end of the range would otherwise stop the clock everywhere.
const maxLeap = 1 << 40

// clock is a logical clock (Lamport, "Time, clocks, and the ordering of events in a distributed
// system", 1978).
type clock struct{ atomic.Uint64 }

// advance advances the clock to the time in a message of another node.
func (c *clock) advance(to uint64) {
	for now := c.Load(); to > now && to-now <= maxLeap; now = c.Load() {
		c.CompareAndSwap(now, to)
	}
}
