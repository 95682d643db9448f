package reach

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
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
	maxQueued   = 64              // frames queued for a slow connection; more replace the oldest
	idleAfter   = 3 * time.Second // an idle frame is sent after this long without sending
	silentAfter = 9 * time.Second // the other end counts as dead after this much silence
)

var errFrame = errors.New("not a frame of a relay")

// carrier is one end of the connection between a node and its relay. A relay may have a thousand of
// them, mostly idle, so a carrier has a queue and a writer goroutine only while there are frames to
// send.
type carrier struct {
	conn    net.Conn
	dropped *atomic.Uint64
	writer  sync.WaitGroup

	mu      sync.Mutex // guards the fields below
	queue   [][]byte   // frames, at most maxQueued
	writing bool       // the writer runs
	ended   bool
	idle    *time.Timer // sends an idle frame
}

// newCarrier returns a carrier. The caller must call run.
func newCarrier(c net.Conn, dropped *atomic.Uint64) *carrier {
	return &carrier{conn: c, dropped: dropped}
}

// send queues a packet, and never waits.
func (c *carrier) send(to [8]byte, packet []byte) {
	f := make([]byte, lengthBytes, frameHead+tagBytes+len(packet))
	binary.BigEndian.PutUint16(f, uint16(1+tagBytes+len(packet)))
	f = append(f, framePacket)
	f = append(f, to[:]...)
	f = append(f, packet...)

	c.put(f)
}

// put queues a frame. A full queue drops its oldest frame.
func (c *carrier) put(frame []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return
	}

	if len(c.queue) == maxQueued {
		c.queue = slices.Delete(c.queue, 0, 1)
		c.dropped.Add(1)
	}
	c.queue = append(c.queue, frame)

	if !c.writing {
		c.writing = true
		c.writer.Go(c.write)
	}
}

// take returns the oldest frame. If the queue is empty, it returns nil, and the writer must end.
func (c *carrier) take() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()

	if len(c.queue) == 0 || c.ended {
		c.queue = nil
		c.writing = false
		return nil
	}

	frame := c.queue[0]
	c.queue = slices.Delete(c.queue, 0, 1)
	c.postponeIdleLocked()
	return frame
}

// postponeIdleLocked sets the time of the next idle frame.
func (c *carrier) postponeIdleLocked() {
	if c.idle != nil {
		c.idle.Reset(idleAfter)
		return
	}
	c.idle = time.AfterFunc(idleAfter, func() { c.put([]byte{0, 1, frameIdle}) })
}

// write sends the queued frames.
func (c *carrier) write() {
	for f := c.take(); f != nil; f = c.take() {
		c.conn.SetWriteDeadline(time.Now().Add(silentAfter))
		if _, err := c.conn.Write(f); err != nil {
			c.conn.Close() // ends read
			return
		}
	}
}

// run passes the packets from in to handle until the connection ends. handle must not retain them.
func (c *carrier) run(in io.Reader, handle func(to [8]byte, packet []byte)) error {
	c.mu.Lock()
	c.postponeIdleLocked()
	c.mu.Unlock()

	err := c.read(in, handle)

	c.mu.Lock()
	c.ended = true
	c.idle.Stop()
	c.mu.Unlock()

	c.conn.Close()
	c.writer.Wait()
	return err
}

// frameBuffers pools the buffers for incoming frames, so that an idle carrier doesn't need one.
var frameBuffers = sync.Pool{New: func() any { return new([maxFrame]byte) }}

func (c *carrier) read(in io.Reader, handle func(to [8]byte, packet []byte)) error {
	head := make([]byte, lengthBytes)
	for {
		c.conn.SetReadDeadline(time.Now().Add(silentAfter))
		if _, err := io.ReadFull(in, head); err != nil {
			return err
		}

		if err := readFrame(in, int(binary.BigEndian.Uint16(head)), handle); err != nil {
			return err
		}
	}
}

// readFrame reads the n bytes that follow the length of a frame.
func readFrame(in io.Reader, n int, handle func(to [8]byte, packet []byte)) error {
	if n == 0 || n > maxFrame {
		return errFrame
	}

	buffer := frameBuffers.Get().(*[maxFrame]byte)
	defer frameBuffers.Put(buffer)
	if _, err := io.ReadFull(in, buffer[:n]); err != nil {
		return err
	}

	frameType, body := buffer[0], buffer[1:n]
	if frameType != framePacket {
		return nil
	}
	if len(body) <= tagBytes {
		return errFrame
	}

	handle([8]byte(body), body[tagBytes:])
	return nil
}

// withoutBuffer returns a reader that yields the bytes that the bufio.Reader has buffered, followed
// by the rest of c. It doesn't retain the bufio.Reader, so its buffer can be freed.
func withoutBuffer(in *bufio.Reader, c net.Conn) io.Reader {
	buffered, _ := in.Peek(in.Buffered())
	return io.MultiReader(bytes.NewReader(bytes.Clone(buffered)), c)
}
