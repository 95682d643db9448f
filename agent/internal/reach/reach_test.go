package reach_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/port/memnet"
)

const (
	ipA = "10.0.0.1"
	ipB = "10.0.0.2"
)

// lab has a node a that dials a node b, and delivers the requests of a to the dialer of b.
type lab struct {
	net  *memnet.Network
	a, b *reach.Dialer
	pb   *port.Port
	asks int  // messages from a to b
	deaf bool // b gets none
}

func newLab(t *testing.T) *lab {
	l := &lab{net: memnet.New()}
	open := func(ip string) *port.Port {
		p, err := port.Open(t.Context(), port.Config{Bind: ip, Network: l.net.Host(ip)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { p.Close() })
		return p
	}
	pa := open(ipA)
	l.pb = open(ipB)
	dialer := func(p *port.Port, ask func(port.Token)) *reach.Dialer {
		return reach.New(reach.Config{
			Dial: func(ctx context.Context, sort port.Sort, node string) (net.Conn, error) {
				return p.DialAs(ctx, sort, node+":44201", nil)
			},
			Expect: p.Expect,
			Ask:    func(_ string, t port.Token, _ int) { ask(t) },
			Secure: func(_ context.Context, _ port.Sort, _ string, c net.Conn) (net.Conn, error) { return c, nil },
			Answer: func(ctx context.Context, node string, t port.Token) error {
				c, err := p.DialToken(ctx, node+":44201", t)
				if err != nil {
					return err
				}
				return p.Admit(c)
			},
			Spawn: func(f func(context.Context)) bool {
				go f(t.Context())
				return true
			},
			Closed:  func(string) bool { return false },
			Relayed: func(string) bool { return false },
			Logger:  slog.New(slog.DiscardHandler),
		})
	}
	l.b = dialer(l.pb, nil)
	l.a = dialer(pa, func(t port.Token) {
		if l.asks++; !l.deaf {
			l.b.Called(ipA, t)
			l.b.Called(ipA, t) // a message may come twice
		}
	})
	return l
}

// dial connects a to b, sends a byte, and returns how long the connection took.
func (l *lab) dial(t *testing.T) (time.Duration, error) {
	t.Helper()
	start := time.Now()
	c, err := l.a.Dial(t.Context(), port.SortHTTP, ipB)
	took := time.Since(start)
	if err != nil {
		return took, err
	}
	defer c.Close()
	io.WriteString(c, "G")
	got, err := l.pb.HTTP().Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer got.Close()
	if _, err := io.ReadFull(got, make([]byte, 1)); err != nil {
		t.Errorf("read what was sent: %v", err)
	}
	return took, nil
}

func TestDialAsksNodeBehindFirewall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		if took, err := l.dial(t); err != nil || took != 0 || l.asks != 0 {
			t.Errorf("Dial to an open node: %v after %v and %d messages; want none of them", err, took, l.asks)
		}
		l.net.Firewall(ipB)
		if took, err := l.dial(t); err != nil || took > 250*time.Millisecond || l.asks != 1 {
			t.Errorf("first Dial through the firewall: %v after %v and %d messages; want one message, soon", err, took, l.asks)
		}
		if took, err := l.dial(t); err != nil || took != 0 || l.asks != 2 {
			t.Errorf("second Dial through the firewall: %v after %v and %d messages; want it at once", err, took, l.asks)
		}
	})
}

func TestDialTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		l.net.Firewall(ipB)
		l.deaf = true
		if took, err := l.dial(t); !errors.Is(err, context.DeadlineExceeded) || took != reach.Timeout || l.asks != 3 {
			t.Errorf("Dial without an answer = %v after %v and %d messages; want a timeout after %v and 3", err, took, l.asks, reach.Timeout)
		}
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		start := time.Now()
		if _, err := l.a.Dial(ctx, port.SortHTTP, ipB); !errors.Is(err, context.Canceled) || time.Since(start) != time.Second {
			t.Errorf("Dial = %v after %v; want the end of its context after 1s", err, time.Since(start))
		}
	})
}

// Tasks of a process that has ended must start elsewhere soon.
func TestRefusedDialFailsSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t)
		l.deaf = true
		l.pb.Close()
		if took, err := l.dial(t); !errors.Is(err, syscall.ECONNREFUSED) || took > 300*time.Millisecond {
			t.Errorf("Dial to a node not known = %v after %v; want refused within 300ms", err, took)
		}
		l = newLab(t)
		if _, err := l.dial(t); err != nil {
			t.Fatal(err)
		}
		l.pb.Close()
		if took, err := l.dial(t); !errors.Is(err, syscall.ECONNREFUSED) || took != 0 {
			t.Errorf("Dial to a node that accepted before = %v after %v; want refused at once", err, took)
		}
	})
}
