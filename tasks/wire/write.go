package wire

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"
)

const (
	writeTimeout   = 10 * time.Second // time limit of one call of Write
	writeBytes     = 64 << 10         // most bytes in one call of Write, so a socket must manage 6.4 KB/s
	writeBytesTLS  = 16 << 10         // the same for TLS, whose records are no longer than this; suits slow networks too
	bulkBatch      = 64 << 10         // most output in one batch, which delays control frames
	goodbyeTimeout = time.Second      // time limit for the last batch after Close
	keepBytes      = 64 << 10         // larger buffers are released with each ping
	maxKeepBytes   = 1 << 20          // larger buffers are released at once
)

// If at least manyAcks acks are pending, the writer yields once before writing a batch of less than
// smallBatch bytes, so that more frames can join it.
const (
	manyAcks   = 16
	smallBatch = 16 << 10
)

// write is the link's writer. It repeatedly writes all pending control frames and up to
// bulkBatch of output in one batch, until the link is down.
func (l *Link) write() {
	for {
		batch, ping, ok := l.next()
		if ping != nil {
			ping.load = l.hub.cfg.Load()
			batch = appendPing(batch, ping)
		}
		if !ok {
			l.goodbye(batch)
			return
		}

		if err := l.put(batch); err != nil {
			l.fail(err)
			return
		}

		l.mu.Lock()
		l.traffic.bytesOut.Add(uint64(len(batch)))
		l.writing = 0
		l.wrote = l.hub.now()
		l.last = len(batch)
		if cap(batch) <= maxKeepBytes && l.err == nil {
			l.spare = batch[:0]
		}
		l.mu.Unlock()
	}
}

// next waits for pending frames and returns them as a batch. If the link is down, ok is false
// and the batch is the last one.
func (l *Link) next() (batch []byte, p *ping, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.waiting = true
	for l.directWrite || !l.pendingLocked() {
		l.work.Wait()
	}
	l.waiting = false

	// Many results have just woken their callers, so yield to let their next offers share this
	// write.
	if len(l.acks) >= manyAcks && len(l.control) < smallBatch {
		l.mu.Unlock()
		runtime.Gosched()
		l.mu.Lock()
	}

	batch = l.takeControlLocked()
	if l.err != nil {
		if l.closing != nil {
			batch = append(batch, l.bulk.Bytes()...)
			batch = appendClose(batch, l.closing)
		}
		return batch, nil, false
	}

	batch = l.takeBulkLocked(batch)
	l.writing = len(batch)
	if l.pingDue {
		p = l.nextPingLocked()
	}
	return batch, p, true
}

// pendingLocked reports whether the writer has work. The caller holds mu.
func (l *Link) pendingLocked() bool {
	return l.err != nil || len(l.control) > 0 || l.flushAcks || l.bulk.Len() > 0 || l.pingDue
}

// takeControlLocked removes and returns the pending control frames and acks. The caller holds mu.
func (l *Link) takeControlLocked() []byte {
	if len(l.acks) > 0 {
		l.control = appendList(l.control, typeAck, l.acks, appendKey)
		l.acks = reuse(l.acks)
		l.flushAcks = false
		l.weight = 0
		l.traffic.framesOut.Add(1)
	}

	batch := l.control
	l.control = l.spare
	l.spare = nil
	return batch
}

// takeBulkLocked moves complete frames from bulk to the end of batch: at most bulkBatch, or one longer
// frame. The batch must already have all pending control frames, so that a Started is written before
// the output. The caller holds mu.
func (l *Link) takeBulkLocked(batch []byte) []byte {
	if l.bulk.Len() == 0 {
		return batch
	}

	for size := 0; l.bulk.Len() > 0; {
		_, bodyBytes := decodeHeader(l.bulk.Bytes())
		n := headerBytes + int(bodyBytes)
		if size > 0 && size+n > bulkBatch {
			break
		}
		size += n
		batch = append(batch, l.bulk.Next(n)...)
	}

	if l.bulk.Len() == 0 {
		clear(l.withOutput)
	}
	l.room.Broadcast()
	return batch
}

// nextPingLocked returns the ping that is due. It also releases large buffers, which a busy link
// will soon allocate again. The caller holds mu.
func (l *Link) nextPingLocked() *ping {
	l.pingDue = false

	now := l.hub.now()
	p := &ping{stamp: uint64(now), echo: l.echo, answerNow: !l.echoed}
	if l.echo != 0 {
		p.echoAge = uint64(now - l.echoAt)
		l.echo = 0
	}

	if cap(l.control) > keepBytes && len(l.control) == 0 {
		l.control = nil
	}
	if l.bulk.Cap() > keepBytes && l.bulk.Len() == 0 {
		l.bulk = bytes.Buffer{}
	}
	return p
}

// put writes b in pieces, each with its own time limit. So it fails on a stalled connection, but not
// on a slow one.
func (l *Link) put(b []byte) error {
	size := writeBytes
	if l.raw == nil {
		size = writeBytesTLS
	}

	for len(b) > 0 {
		l.mu.Lock()
		l.writes++
		if l.closing == nil {
			l.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		}
		l.mu.Unlock()

		n, err := l.conn.Write(b[:min(len(b), size)])
		if errors.Is(err, os.ErrDeadlineExceeded) {
			err = fmt.Errorf("%w: it accepted no data for %v", ErrSlowPeer, writeTimeout)
		}
		if err != nil {
			return fmt.Errorf("connection to host %q: %w", l.peer.Name, err)
		}
		b = b[n:]
	}
	return nil
}

// goodbye writes the last batch of a link that Close has closed, and then closes the sending
// half of the connection. The reader ends when the other node hangs up. A link that failed
// has no last batch.
func (l *Link) goodbye(batch []byte) {
	if len(batch) == 0 {
		l.conn.Close()
		return
	}
	if err := l.put(batch); err != nil {
		l.conn.Close()
		return
	}

	c, ok := l.conn.(interface{ CloseWrite() error })
	if !ok {
		l.conn.Close()
		return
	}
	if err := c.CloseWrite(); err != nil {
		l.conn.Close()
	}
}
