//go:build integration && linux

package endtoend

import (
	"bufio"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	enc "encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/seal"
	"github.com/scagent/scagent/test/harness/suite"
)

// relayed is a client of a relay that only sends and reads packets. It is not a node.
type relayed struct {
	id     string
	sealer *seal.Sealer
	conn   net.Conn
	in     *bufio.Reader
}

func newRelayed(h *host, addr string, chain secret.Chain) (*relayed, error) {
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	keys, err := secret.NewKeyring(secret.Config{Chain: chain, Key: key})
	if err != nil {
		return nil, err
	}
	c := &relayed{id: keys.Node()}
	c.sealer = seal.New(c.id, 1, func() []seal.Key {
		k := keys.GossipKeys()[0]
		return []seal.Key{{Tag: k.Tag, Secret: k.Secret}}
	})
	var raw net.Conn
	h.inside(func() { raw, err = net.Dial("tcp4", addr) })
	if err != nil {
		return nil, err
	}
	h.lab.t.Cleanup(func() { raw.Close() })
	c.conn = tls.Client(raw, keys.Client(port.SortHTTP.ALPN(), ""))
	c.in = bufio.NewReader(c.conn)
	fmt.Fprintf(c.conn, "POST /scagent/v1/relay HTTP/1.1\r\nHost: relay\r\nConnection: Upgrade\r\nUpgrade: scagent-relay/1\r\n\r\n")
	res, err := http.ReadResponse(c.in, nil)
	if err == nil && res.StatusCode != http.StatusSwitchingProtocols {
		err = fmt.Errorf("the relay answers %s", res.Status)
	}
	if err == nil {
		go c.keepAlive()
	}
	return c, err
}

// keepAlive sends idle frames until the connection ends. The relay closes a client that is silent for 9 s, and on a
// busy machine it takes longer to connect all clients.
func (c *relayed) keepAlive() {
	for range time.Tick(3 * time.Second) {
		if _, err := c.conn.Write([]byte{0, 1, 2}); err != nil {
			return
		}
	}
}

// send sends the current time to another client.
func (c *relayed) send(to *relayed) error {
	tag := membership.TagOf(to.id)
	now := enc.BigEndian.AppendUint64(nil, uint64(time.Now().UnixNano()))
	f := c.sealer.Seal(append([]byte{0, 0, 1}, tag[:]...), append(now, make([]byte, 1000)...), membership.GossipAddr(to.id))
	enc.BigEndian.PutUint16(f, uint16(len(f)-2))
	_, err := c.conn.Write(f)
	return err
}

// receive reads packets until the connection ends, and calls f with the delay of each.
func (c *relayed) receive(f func(time.Duration)) {
	head, b := make([]byte, 2), make([]byte, 4<<10)
	for {
		if _, err := io.ReadFull(c.in, head); err != nil {
			return
		}
		frame := b[:enc.BigEndian.Uint16(head)]
		if _, err := io.ReadFull(c.in, frame); err != nil {
			return
		}
		if frame[0] != 1 {
			continue
		}
		if plain, err := c.sealer.Open(nil, frame[9:], membership.GossipAddr(c.id)); err == nil {
			f(time.Since(time.Unix(0, int64(enc.BigEndian.Uint64(plain)))))
		}
	}
}

// A thousand clients are connected to one relay. One of them sends as much as it can. The packets
// of the others must arrive nevertheless.
func TestRelayServesOthersWhileOneClientFloods(t *testing.T) {
	suite.Long(t)
	const clients, rounds = 1000, 20
	l := newLab(t)
	h := l.hosts(1)[0]
	file := l.dir + "/secret"
	h.scagent("secret", "new", "-secret-file", file).ok(t)
	chain, err := secret.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	relay := h.agent("-role", "tracker", "-secret-file", file)
	idle, _ := memory(t, relay.pid())
	list := make([]*relayed, clients)
	for i := range list {
		if list[i], err = newRelayed(h, "10.77.0.1:44201", chain); err != nil {
			t.Fatalf("client %d: %v", i, err)
		}
	}

	var mu sync.Mutex
	var delays []time.Duration
	var wg sync.WaitGroup
	var sent, flood atomic.Int64
	stop := make(chan struct{})
	for i, c := range list {
		wg.Go(func() {
			c.receive(func(d time.Duration) {
				if i < 2 {
					return
				}
				mu.Lock()
				delays = append(delays, d)
				mu.Unlock()
			})
		})
	}
	go func() { // the client that floods
		for {
			select {
			case <-stop:
				return
			default:
			}
			if list[0].send(list[1]) != nil {
				return
			}
			flood.Add(1)
		}
	}()
	for range rounds {
		for i, c := range list[2:] {
			if err := c.send(list[2:][i^1]); err != nil {
				t.Fatal(err)
			}
			sent.Add(1)
			time.Sleep(time.Second / clients)
		}
	}
	eventually(t, patience, "all packets arrive", func() (bool, any) {
		mu.Lock()
		defer mu.Unlock()
		return len(delays) == int(sent.Load()), fmt.Sprintf("%d of %d", len(delays), sent.Load())
	})
	close(stop)
	_, peak := memory(t, relay.pid())
	if added := peak - idle; added > 75<<20 { // idle includes the resident part of the binary, which depends on the machine
		t.Errorf("the clients cost the relay %d MB; want at most 75", added>>20)
	}
	slices.Sort(delays)
	t.Logf("%d packets of the one that floods; the others' %d took %v at the median and %v at the 99th percentile; the relay had %d MB, and %d before it had clients",
		flood.Load(), len(delays), delays[len(delays)/2], delays[len(delays)*99/100], peak>>20, idle>>20)
	for _, c := range list {
		c.conn.Close()
	}
	wg.Wait()
}
