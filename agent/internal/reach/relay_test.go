package reach

import (
	"bufio"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/agent/port/memnet"
)

var (
	tagA = [8]byte{1}
	tagB = [8]byte{2}
)

// client connects to a relay as the node with the tag.
func client(t *testing.T, r *Relay, tag [8]byte) net.Conn {
	t.Helper()
	here, there := net.Pipe()
	r.Serve(tag, there, bufio.NewReader(there))
	t.Cleanup(func() { here.Close() })
	synctest.Wait()
	return here
}

func newRelay(t *testing.T, pass func(to [8]byte, packet []byte)) *Relay {
	p, err := port.Open(t.Context(), port.Config{Bind: "10.0.0.1", Network: memnet.New().Host("10.0.0.1")})
	if err != nil {
		t.Fatal(err)
	}
	r := NewRelay(p, pass)
	t.Cleanup(func() { r.Close(); p.Close() })
	return r
}

func TestRelayForwardsPacketsBothWays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		passed := make(chan string, 1)
		r := newRelay(t, func(to [8]byte, packet []byte) { passed <- string(to[:1]) + string(packet) })
		conn := client(t, r, tagA)
		var dropped atomic.Uint64
		c := newCarrier(conn, &dropped)
		got := make(chan string, 1)
		go c.run(bufio.NewReader(conn), func(_ [8]byte, packet []byte) { got <- string(packet) })
		c.send(tagB, []byte("hello"))
		if text := <-passed; text != "\x02hello" {
			t.Errorf("the relay was given %q; want hello for node 2", text)
		}
		time.Sleep(time.Minute) // the idle frames keep the connection open
		if !r.Deliver(tagA, []byte("answer")) || r.Deliver(tagB, nil) {
			t.Error("Deliver does not know the connected node, or knows another one")
		}
		if text := <-got; text != "answer" {
			t.Errorf("the node got %q; want the answer", text)
		}
	})
}

func TestRelayDropsOldestPacketsForSlowClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRelay(t, nil)
		conn := client(t, r, tagA)
		for i := range 200 {
			r.Deliver(tagA, []byte{byte(i)})
			synctest.Wait()
		}
		in, first, n := bufio.NewReader(conn), byte(0), 0
		for n < 1+maxQueued {
			b := make([]byte, 2+1+tagBytes+1)
			if _, err := in.Read(b); err != nil {
				t.Fatal(err)
			}
			if n++; n == 2 { // the first was on its way
				first = b[len(b)-1]
			}
		}
		if first != 200-maxQueued || r.Stats().Dropped != 199-maxQueued {
			t.Errorf("after the first packet came number %d, and %d were dropped; want the last %d", first, r.Stats().Dropped, maxQueued)
		}
	})
}

func TestRelayClosesSilentClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRelay(t, nil)
		conn := client(t, r, tagA)
		go func() { // reads, and says nothing
			for b := make([]byte, 100); ; {
				if _, err := conn.Read(b); err != nil {
					return
				}
			}
		}()
		time.Sleep(silentAfter - time.Second)
		if r.Stats().Clients != 1 {
			t.Error("the relay has left the node too early")
		}
		time.Sleep(2 * time.Second)
		if n := r.Stats().Clients; n != 0 {
			t.Errorf("the relay has %d nodes after %v of silence; want none", n, silentAfter)
		}
	})
}

func TestRelayLimitsPairsPerNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRelay(t, nil)
		for i := range maxJoinedOfOne {
			if err := r.Join("a", port.NewToken()); err != nil {
				t.Fatalf("pair %d: %v", i, err)
			}
		}
		if err := r.Join("a", port.NewToken()); !errors.Is(err, ErrFull) {
			t.Errorf("one more: %v; want %v", err, ErrFull)
		}
		token := port.NewToken()
		if err := r.Join("b", token); err != nil {
			t.Errorf("another node: %v", err)
		}
		if err := r.Join("b", token); err == nil {
			t.Error("a token that is in use was taken again")
		}
		time.Sleep(meetTimeout + time.Second) // nobody came
		if err := r.Join("a", port.NewToken()); err != nil {
			t.Errorf("later: %v", err)
		}
	})
}
