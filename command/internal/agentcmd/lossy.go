package agentcmd

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/scagent/scagent/membership/wake"
)

const (
	// lossyBytes is how much unread text a lossy buffers before it drops lines.
	lossyBytes = 256 << 10
	// lossyCloseTimeout is how long close waits for a reader.
	lossyCloseTimeout = time.Second
)

// lossy is a writer that never blocks, for output whose reader may stall, such as a terminal after
// ^S or a paused pager. When its buffer is full, it drops lines, and later writes a warning with
// the number of lines dropped.
type lossy struct {
	w       io.Writer
	ended   chan struct{} // closed when run returns
	changed wake.Signal

	mu      sync.Mutex // guards the fields below; not held over I/O
	text    []byte
	dropped int // lines dropped since text filled up
	closed  bool
}

func newLossy(w io.Writer) *lossy {
	l := &lossy{w: w, ended: make(chan struct{}), changed: wake.New()}
	go l.run()
	return l
}

// Write queues or drops whole lines. It never fails.
func (l *lossy) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	hasRoom := l.dropped == 0 && len(l.text)+len(p) <= lossyBytes
	if hasRoom {
		l.text = append(l.text, p...)
	} else {
		l.dropped += max(1, bytes.Count(p, []byte("\n")))
	}

	l.changed.Send()
	return len(p), nil
}

// run writes the queued text until close is called.
func (l *lossy) run() {
	defer close(l.ended)

	for {
		<-l.changed
		text, dropped, closed := l.takeQueued()

		if dropped > 0 {
			now := time.Now().UTC().Format("2006/01/02 15:04:05")
			text = fmt.Appendf(text, "%s [WARN] agent: dropped log lines because nothing was reading them: lines=%d\n", now, dropped)
		}
		l.w.Write(text) // an error means that the reader is gone

		if closed {
			return
		}
	}
}

// takeQueued empties the queue.
func (l *lossy) takeQueued() (text []byte, dropped int, closed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	text = l.text
	dropped = l.dropped

	l.text = nil
	l.dropped = 0
	return text, dropped, l.closed
}

// close writes the queued lines, and gives up after lossyCloseTimeout.
func (l *lossy) close() {
	l.mu.Lock()
	l.closed = true
	l.changed.Send()
	l.mu.Unlock()

	select {
	case <-l.ended:
	case <-time.After(lossyCloseTimeout):
	}
}
