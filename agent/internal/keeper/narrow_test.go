package keeper

import (
	"context"
	"io"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"
)

// listedFailedAfter is the time after which a silent node is listed as failed.
const listedFailedAfter = 5 * time.Second

// ip returns the address of the host in cluster.net.
func (h *host) ip() string { return "10.0.1." + h.Name[1:] }

// narrow limits the link of the host to a number of bytes a second. 0 removes the limit.
func (h *host) narrow(bytesPerSecond int) {
	h.rate.Store(int64(bytesPerSecond))
	h.c.net.SetRate(h.ip(), bytesPerSecond)
}

// movedKey is the key of a context value, an *atomic.Bool that is set when bytes of the request arrive.
type movedKey struct{}

// whileNotSilent is Config.WhilePresent. The context ends when no bytes have passed a narrow link for listedFailedAfter.
func whileNotSilent(ctx context.Context, _ string) (context.Context, context.CancelFunc) {
	moved := new(atomic.Bool)
	ctx, cancel := context.WithCancel(context.WithValue(ctx, movedKey{}, moved))

	go func() {
		defer cancel()
		for sleep(ctx, listedFailedAfter) {
			if wasMoving := moved.Swap(false); !wasMoving {
				return
			}
		}
	}()
	return ctx, cancel
}

// carry returns a body as it arrives at another host. If one of the two has a narrow link, the body passes a connection
// of cluster.net. That connection breaks when ctx ends, or when the receiver is killed.
func (c *cluster) carry(ctx context.Context, from, to *host, body io.ReadCloser) io.ReadCloser {
	wide := from.rate.Load() == 0 && to.rate.Load() == 0
	receiver := to.process.Load()
	if wide || receiver == nil || body == http.NoBody {
		return body
	}

	out, in := c.connect(from, to)
	stop := context.AfterFunc(receiver.ctx, func() { in.Close() })
	context.AfterFunc(ctx, func() {
		stop()
		in.Close()
	})

	c.wg.Go(func() {
		defer out.Close()
		if _, err := io.CopyBuffer(out, body, make([]byte, 4<<10)); err != nil {
			in.Close() // the receiver must not see a regular end
		}
	})

	moved, _ := ctx.Value(movedKey{}).(*atomic.Bool)
	return arrivingBody{in, moved}
}

// connect returns both ends of a new connection.
func (c *cluster) connect(from, to *host) (dialled, accepted net.Conn) {
	ctx := context.Background()
	l, packets, err := c.net.Host(to.ip()).Listen(ctx, to.ip()+":0")
	if err != nil {
		panic(err) // the network of a cluster has no other fault than narrow links
	}
	defer l.Close()
	packets.Close()

	dialled, err = c.net.Host(from.ip()).Dial(ctx, l.Addr().String())
	if err != nil {
		panic(err)
	}
	accepted, err = l.Accept()
	if err != nil {
		panic(err)
	}
	return dialled, accepted
}

// arrivingBody is a body that notes its progress for whileNotSilent.
type arrivingBody struct {
	io.ReadCloser
	moved *atomic.Bool // may be nil
}

func (b arrivingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if n > 0 && b.moved != nil {
		b.moved.Store(true)
	}
	return n, err
}

// anyNarrow reports whether some host has a narrow link.
func (c *cluster) anyNarrow() bool {
	return slices.ContainsFunc(c.hosts, func(h *host) bool { return h.rate.Load() > 0 })
}
