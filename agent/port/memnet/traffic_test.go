package memnet_test

import (
	"net"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/port/memnet"
)

func TestTrafficCountsOnlyBetweenMachines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sender, receiver = "10.0.0.1", "10.0.0.2"
		n := memnet.New()

		sockets := map[string]net.PacketConn{}
		for _, ip := range []string{sender, receiver} {
			_, socket, err := n.Host(ip).Listen(t.Context(), ip+":1")
			if err != nil {
				t.Fatal(err)
			}
			sockets[ip] = socket
		}

		// The sender writes the same to itself and to the receiver.
		for ip, socket := range sockets {
			c, err := n.Host(sender).Dial(t.Context(), ip+":1")
			if err != nil {
				t.Fatal(err)
			}
			c.Write(make([]byte, 2000))
			c.Close()
			sockets[sender].WriteTo(make([]byte, 100), socket.LocalAddr())
		}

		// A refused dial and a lost packet count only for the sender.
		n.Host(sender).Dial(t.Context(), receiver+":2")
		n.Cut(sender, receiver)
		sockets[sender].WriteTo(make([]byte, 10), sockets[receiver].LocalAddr())
		n.Host(receiver).Kill()

		want := map[string]memnet.Traffic{
			sender:     {Sent: memnet.Flow{Packets: 2, PacketBytes: 110, Segments: 2, StreamBytes: 2000}, Dials: 2},
			receiver:   {Received: memnet.Flow{Packets: 1, PacketBytes: 100, Segments: 2, StreamBytes: 2000}, Accepts: 1},
			"10.0.0.3": {},
		}
		for ip := range want {
			if got := n.Traffic(ip); got != want[ip] {
				t.Errorf("Traffic(%s) = %+v, want %+v", ip, got, want[ip])
			}
		}
	})
}
