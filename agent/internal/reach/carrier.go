package reach

import (
	"bufio"
	"encoding/binary"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/membership/wake"
)

// A node and its relay send each other gossip packets over a connection, in frames:
//
//	size  field
//	2     length of the rest, big-endian, at least 1
//	1     type: 1 packet; 2 idle, which only shows that this end works; others are ignored
//	8     packet: tag of the receiving node
//	...   packet: the encrypted datagram
const (
	framePacket = 1
	frameIdle   = 2

	lengthBytes = 2
	frameHead   = lengthBytes + 1 // with the type
	tagBytes    = 8

	maxFrame    = 4<<10 - 2       // larger than any packet; a longer frame ends the connection
	maxQueued   = 64              // frames that wait for a slow connection; further ones replace the oldest
	idleAfter   = 3 * time.Second // after the last frame, an idle frame is sent
	silentAfter = 9 * time.Second // after the last frame, the other end counts as dead
)

var errFrame = errors.New("not a frame of a relay")

// carrier is one end of the connection between a node and its relay.
type carrier struct {
	conn    net.Conn
	dropped *atomic.Uint64
	queue   chan []byte // frames, at most maxQueued
}

// newCarrier returns a carrier. The caller must call run.
func newCarrier(c net.Conn, dropped *atomic.Uint64) *carrier {
	return &carrier{conn: c, dropped: dropped, queue: make(chan []byte, maxQueued)}
}

// send queues a packet, and never waits.
func (c *carrier) send(to [8]byte, packet []byte) {
	f := make([]byte, lengthBytes, frameHead+tagBytes+len(packet))
	binary.BigEndian.PutUint16(f, uint16(1+tagBytes+len(packet)))
	f = append(f, framePacket)
	f = append(f, to[:]...)
	f = append(f, packet...)

	// A full queue drops its oldest frame.
	for !wake.TryPut(c.queue, f) {
		select {
		case <-c.queue:
			c.dropped.Add(1)
		default:
		}
	}
}

// write sends the queued frames until the connection ends.
func (c *carrier) write(ended <-chan struct{}) {
	for {
		f := []byte{0, 1, frameIdle}
		select {
		case f = <-c.queue:
		case <-time.After(idleAfter):
		case <-ended:
			return
		}

		c.conn.SetWriteDeadline(time.Now().Add(silentAfter))
		if _, err := c.conn.Write(f); err != nil {
			c.conn.Close() // ends read
			return
		}
	}
}

// run passes the packets from in to handle until the connection ends. handle must not retain them.
func (c *carrier) run(in *bufio.Reader, handle func(to [8]byte, packet []byte)) error {
	ended := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() { c.write(ended) })

	err := c.read(in, handle)

	close(ended)
	c.conn.Close()
	writer.Wait()
	return err
}

func (c *carrier) read(in *bufio.Reader, handle func(to [8]byte, packet []byte)) error {
	for {
		c.conn.SetReadDeadline(time.Now().Add(silentAfter))
		head, err := in.Peek(lengthBytes)
		if err != nil {
			return err
		}
		n := int(binary.BigEndian.Uint16(head))
		if n == 0 || n > maxFrame {
			return errFrame
		}

		f, err := in.Peek(lengthBytes + n)
		if err != nil {
			return err
		}

		if frameType := f[lengthBytes]; frameType == framePacket {
			if n <= 1+tagBytes {
				return errFrame
			}
			handle([8]byte(f[frameHead:]), f[frameHead+tagBytes:])
		}
		in.Discard(lengthBytes + n)
	}
}
