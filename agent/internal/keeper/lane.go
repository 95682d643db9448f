package keeper

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

const (
	// maxQueuedMessages is how many messages wait in one lane. Further ones are dropped, and Raft repeats them.
	maxQueuedMessages = 1024
	// sendTimeout is the base timeout for a request. More time is added for its size and for
	// network latency.
	sendTimeout = 2 * time.Second
	// A request's timeout allows for a transfer rate of slowRate bytes per second. On a slower
	// link, the assumed rate drops as far as slowestRate.
	slowRate    = 100 << 10
	slowestRate = 4 << 10
)

// peer queues the Raft messages for another node. A log entry can take seconds on a slow link, so
// all other messages have a separate lane. Raft allows them to overtake entries.
type peer struct {
	entries *lane // MsgApp
	control *lane // heartbeats, votes and answers
}

// lane sends messages to a node in order, with one request at a time.
type lane struct {
	r     *replica
	node  string
	queue chan *raftpb.Message
	rate  int // assumed bytes per second; only the deliver goroutine uses it

	mu       sync.Mutex           // guards the fields below
	pending  map[appendKey]bool   // messages with entries that are queued or on their way
	trip     membership.RoundTrip // round-trip time of successful requests
	answered time.Time            // when the last successful request ended
}

// appendKey identifies the place in a log at which a message appends entries.
type appendKey struct{ to, term, index uint64 }

func keyOf(m *raftpb.Message) appendKey {
	return appendKey{m.GetTo(), m.GetTerm(), m.GetIndex()}
}

// laneFor returns the lane on which to send m to node. It must be called from the replica's run
// goroutine.
func (r *replica) laneFor(node string, m *raftpb.Message) *lane {
	p, known := r.peers[node]
	if !known {
		p = peer{entries: r.startLane(node), control: r.startLane(node)}
		r.peers[node] = p
	}

	if m.GetType() == raftpb.MsgApp {
		return p.entries
	}
	return p.control
}

func (r *replica) startLane(node string) *lane {
	l := &lane{
		r:       r,
		node:    node,
		queue:   make(chan *raftpb.Message, maxQueuedMessages),
		rate:    slowRate,
		pending: map[appendKey]bool{},
	}
	r.wg.Go(l.deliver)
	return l
}

// add queues m, unless it repeats entries that are already queued or in flight. While Raft probes a
// follower, it resends the entries after each heartbeat response, which would fill a slow link with
// duplicates.
func (l *lane) add(m *raftpb.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()

	hasEntries := len(m.Entries) > 0
	if hasEntries && l.pending[keyOf(m)] {
		return
	}

	queued := wake.TryPut(l.queue, m)
	if queued && hasEntries {
		l.pending[keyOf(m)] = true
	}
}

// release marks the entries in batch as no longer in flight, so that add accepts them again.
func (l *lane) release(batch []*raftpb.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, m := range batch {
		if len(m.Entries) > 0 {
			delete(l.pending, keyOf(m))
		}
	}
}

// deliver sends the messages until the replica is closed.
func (l *lane) deliver() {
	for {
		var first *raftpb.Message
		select {
		case first = <-l.queue:
		case <-l.r.ctx.Done():
			return
		}

		batch := l.fillBatch(first)
		err := l.post(batch)
		l.release(batch)

		if err != nil && first.GetType() == raftpb.MsgApp {
			l.dropQueued() // the follower would reject entries after a gap
			l.r.post(func() { l.r.node.ReportUnreachable(first.GetTo()) })
		}
	}
}

// fillBatch returns a message and those that have queued up behind it, as many as fit into one request.
func (l *lane) fillBatch(first *raftpb.Message) []*raftpb.Message {
	batch := []*raftpb.Message{first}
	for size := proto.Size(first); len(l.queue) > 0 && size < maxEntryBytes; {
		m := <-l.queue
		batch = append(batch, m)
		size += proto.Size(m)
	}
	return batch
}

func (l *lane) dropQueued() {
	for range len(l.queue) {
		l.release([]*raftpb.Message{<-l.queue})
	}
}

// post sends messages in one request.
func (l *lane) post(batch []*raftpb.Message) error {
	var body bytes.Buffer
	for _, m := range batch {
		writeFrame(&body, m) // messages of Raft always marshal
	}

	size := body.Len()
	transferTime := time.Duration(size) * time.Second / time.Duration(l.rate)
	ctx, cancel := context.WithTimeout(l.r.ctx, sendTimeout+l.r.travelTime(l.node)+transferTime)
	defer cancel()

	keepers := l.r.keepers
	if own := l.r.cfg.RaftTransport; own != nil {
		keepers.Transport = own
	}

	began := time.Now()
	err := keepers.Call(ctx, http.MethodPost, l.node, Path+"messages", &body, nil)
	took := time.Since(began)

	if err == nil {
		l.noteAnswer(took)
	}

	timedOut := errors.Is(ctx.Err(), context.DeadlineExceeded)
	showsRate := size >= l.rate && (err == nil || timedOut)
	if showsRate {
		l.adjustRate(size, took)
	}
	return err
}

// adjustRate allows the next request twice as much time for each byte as the last one has taken.
func (l *lane) adjustRate(size int, took time.Duration) {
	measured := float64(size) / max(took, time.Millisecond).Seconds()
	l.rate = int(min(max(measured/2, slowestRate), slowRate))
}

func (l *lane) noteAnswer(took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.trip.Add(took)
	l.answered = time.Now()
}

// roundTrip returns how long a request takes, or 0 if the node has answered none within tripAge.
func (l *lane) roundTrip() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()

	if time.Since(l.answered) > tripAge {
		return 0
	}
	return l.trip.Estimate()
}
