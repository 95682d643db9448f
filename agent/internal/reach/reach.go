package reach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"syscall"
	"time"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/exec/errno"
)

const (
	// Timeout limits one attempt to connect to a node, covering all the ways that Dialer tries. It
	// is extended for a distant node.
	Timeout = 5 * time.Second

	// A Dialer tries up to three ways at the same time: it dials the node, asks the node to connect
	// to this one, and connects through a relay.

	askAfter  = 200 * time.Millisecond // from the start of the dial to the first request to the node
	askAgain  = 300 * time.Millisecond // between requests, which are repeated because one may get lost
	maxAsks   = 3                      // requests for one connection
	meetAfter = 500 * time.Millisecond // from the start of the dial to the use of a relay

	// afterError is how long the other ways may take after the dial or the relay has failed.
	afterError = time.Second
	// afterRefusal replaces afterError if the dial was refused. Usually the process has ended then,
	// and its tasks must start elsewhere soon. But some firewalls refuse connections too.
	afterRefusal = 300 * time.Millisecond
)

// Config configures a Dialer. All fields but TravelTime are required.
type Config struct {
	// Dial connects to the node directly, including TLS.
	Dial func(ctx context.Context, sort port.Sort, node string) (net.Conn, error)
	// Expect is Port.Expect.
	Expect func() *port.Expected
	// Ask asks node to connect back, by sending it the token, which it passes to Dialer.Called. try
	// counts from 0, and later tries may use more expensive means. Ask must not block.
	Ask func(node string, t port.Token, try int)
	// Secure performs the TLS handshake on a connection that the node has opened.
	Secure func(ctx context.Context, sort port.Sort, node string, c net.Conn) (net.Conn, error)
	// Answer opens the connection that the node has requested.
	Answer func(ctx context.Context, node string, t port.Token) error
	// Spawn calls f in a goroutine, with a context that ends after Timeout. It returns false if too many run.
	Spawn func(f func(ctx context.Context)) bool

	// Closed reports whether a node is known to accept no connections. If it is, a refused dial
	// does not mean that the node has ended, because a router may have refused it.
	Closed func(node string) bool
	// Relayed reports whether a relay can join this node and another one.
	Relayed func(node string) bool
	// Meet connects to a node through a relay, including TLS.
	Meet func(ctx context.Context, sort port.Sort, node string) (net.Conn, error)

	// TravelTime returns how much to add to timeouts for a distant node.
	TravelTime func(node string) time.Duration

	Logger *slog.Logger
}

// Dialer connects to nodes. Its methods may be called from any goroutine.
type Dialer struct {
	cfg Config

	ways     membership.Recent[string, way]          // the way that last worked, by node
	answered membership.Recent[port.Token, struct{}] // requests already answered, since they may be received repeatedly
}

// way is a way to connect to a node.
type way int

const (
	unknown way = iota
	byDial      // the node accepts connections
	byCall      // the node connects when asked
	byRelay
)

// New returns a Dialer.
func New(cfg Config) *Dialer {
	if cfg.TravelTime == nil {
		cfg.TravelTime = func(string) time.Duration { return 0 }
	}
	return &Dialer{cfg: cfg}
}

// Dial connects to the node within Timeout. If it fails, it usually returns the error from the
// direct dial, so that errors.Is(err, syscall.ECONNREFUSED) is true if nothing is listening there.
// A refusal isn't wrapped if the node is known to accept no connections.
func (d *Dialer) Dial(ctx context.Context, sort port.Sort, node string) (net.Conn, error) {
	travel := d.cfg.TravelTime(node)
	ctx, cancel := context.WithTimeoutCause(ctx, Timeout+travel, errTimeout{Timeout + travel})

	type result struct {
		way  way
		conn net.Conn
		err  error
	}
	results := make(chan result, 2)
	pending := 0
	try := func(w way, dial func(context.Context, port.Sort, string) (net.Conn, error)) {
		pending++
		go func() {
			c, err := dial(ctx, sort, node)
			results <- result{w, c, err}
		}()
	}

	// The ways that have lost the race close their connections.
	defer func() {
		cancel()
		for ; pending > 0; pending-- {
			if r := <-results; r.err == nil {
				r.conn.Close()
			}
		}
	}()

	try(byDial, d.cfg.Dial)

	// The way that worked last time starts at once.
	last, _ := d.ways.Get(node, membership.Forever)
	var (
		expected *port.Expected
		called   <-chan net.Conn // set once we have asked the node to connect back
		ask      = time.NewTimer(askAfter)
		asked    = 0
		meet     = time.NewTimer(meetAfter)
		failed   error            // the direct dial's error, or the relay's until there is one
		giveUp   <-chan time.Time // when the other ways have had enough time
	)
	if last == byCall || last == byRelay {
		ask.Reset(0)
	}
	if last == byRelay {
		meet.Reset(0)
	}

	for {
		select {
		case r := <-results:
			pending--
			if r.err == nil {
				d.remember(node, r.way)
				return r.conn, nil
			}

			if r.way == byRelay {
				d.cfg.Logger.Debug("reach: not connected through a relay", "node", node, "err", r.err)
				failed = cmp.Or(failed, r.err)
				giveUp = time.After(afterError + travel)
				continue
			}

			var patience time.Duration
			patience, failed = d.afterDial(node, last, r.err)
			if patience == 0 {
				return nil, failed
			}
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}

			if patience < Timeout { // otherwise ctx ends first
				giveUp = time.After(patience + travel)
			}
			if expected == nil {
				ask.Reset(0)
			}

		case <-ask.C:
			if expected == nil {
				expected = d.cfg.Expect()
				defer expected.Close()
				called = expected.Conn()
			}
			d.cfg.Ask(node, expected.Token, asked)
			asked++
			if asked < maxAsks {
				ask.Reset(askAgain)
			}

		case c := <-called:
			c, err := d.cfg.Secure(ctx, sort, node, c)
			if err != nil {
				return nil, err
			}
			d.remember(node, byCall)
			return c, nil

		case <-meet.C:
			if !d.cfg.Relayed(node) { // this can change at any time
				meet.Reset(meetAfter)
				continue
			}
			try(byRelay, d.cfg.Meet)

		case <-giveUp:
			return nil, failed
		case <-ctx.Done():
			return nil, cmp.Or(failed, context.Cause(ctx))
		}
	}
}

// afterDial returns how long the other ways may take after a failed direct dial, and the error to
// report if they fail too. If the time is 0, the other ways would fail too.
func (d *Dialer) afterDial(node string, last way, err error) (time.Duration, error) {
	refused := errno.Is(err, syscall.ECONNREFUSED)
	switch {
	case d.cfg.Closed(node): // a refusal may come from another host with the same address
		return d.patience(node), fmt.Errorf("host %s doesn't accept connections: %v", node, err)
	case !unanswered(err), refused && last == byDial:
		return 0, err
	case refused:
		return afterRefusal, err
	}
	return d.patience(node), err
}

// patience returns how long to keep trying the other ways after a failed dial, when the node may
// still be running. A relay may need the whole Timeout.
func (d *Dialer) patience(node string) time.Duration {
	if d.cfg.Relayed(node) {
		return Timeout
	}
	return afterError
}

// errTimeout is the error when Timeout has passed. It is context.DeadlineExceeded with another
// text.
type errTimeout struct{ limit time.Duration }

func (e errTimeout) Error() string {
	return fmt.Sprintf("no connection within %v", e.limit.Round(time.Second))
}
func (errTimeout) Timeout() bool        { return true }
func (errTimeout) Is(target error) bool { return target == context.DeadlineExceeded }

// unanswered reports whether a dial failed because it did not reach the node. This includes an
// answer of another node, because private networks use the same addresses. The result is false for
// other errors, for example if this node is not allowed to dial the address.
func unanswered(err error) bool {
	var op *net.OpError
	var other *port.HandshakeError
	return errors.As(err, &op) && op.Op == "dial" || errors.As(err, &other) || errors.Is(err, context.DeadlineExceeded)
}

func (d *Dialer) remember(node string, w way) {
	old, _ := d.ways.Get(node, membership.Forever)
	d.ways.Put(node, w)

	switch {
	case w == old:
	case w == byCall:
		d.cfg.Logger.Info("reach: a host doesn't accept connections, but connects to this one on request", "node", node)
	case w == byRelay:
		d.cfg.Logger.Info("reach: connected through a relay, because neither host accepts connections", "node", node)
	}
}

// Forget forgets the last way to a node that has left.
func (d *Dialer) Forget(node string) { d.ways.Forget(node) }

// Called starts opening the connection that node has requested, and returns without waiting. It
// ignores duplicate requests. It also ignores a request while too many connections are being
// opened, since the node will repeat it.
func (d *Dialer) Called(node string, t port.Token) {
	if !d.answered.PutOnce(t, struct{}{}, Timeout) {
		return
	}

	started := d.cfg.Spawn(func(ctx context.Context) {
		if err := d.cfg.Answer(ctx, node, t); err != nil {
			d.cfg.Logger.Debug("reach: can't open the connection that a host requested", "node", node, "err", err)
		}
	})
	if !started {
		d.answered.Forget(t)
	}
}
