package history

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/observe/logs"
)

// MaxPending is the number of events that may be pending before Add blocks. A Log drops none,
// because a history with gaps proves nothing.
const MaxPending = 8192

// writeBytes is how many bytes of pending events are collected before they are written.
const writeBytes = 256 << 10

// retryWrite is the pause after a failed write.
const retryWrite = 100 * time.Millisecond

// Log writes a history. It is safe for concurrent use. Callers of Add may hold locks, because Add does
// no I/O. A nil *Log writes nothing.
type Log struct {
	node, boot string        // constant
	clock      func() int64  // supplies Event.Mono; if nil, Mono equals Wall; constant
	w          io.Writer     // used only by the write goroutine
	logger     *slog.Logger  // constant
	done       chan struct{} // closed when write has returned
	closing    chan struct{} // closed by Close
	pending    chan Event    // closed after the event Stopped
	err        error         // the result of Close; set before done is closed
	closeOnce  sync.Once

	mu     sync.Mutex // held while an event is stamped and queued
	closed bool
}

// Open returns a Log that appends to the file at path, creating it if necessary. first is written
// as the Booted event, and must have Node and Boot set. If the file ends with an incomplete line,
// Open terminates that line so that a reader can skip it. The Log reports failed writes to logger,
// and retries them until Close.
func Open(path string, logger *log.Logger, first Event) (*Log, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, fmt.Errorf("history: %w", err)
	}
	if err := endLine(f); err != nil {
		f.Close()
		return nil, fmt.Errorf("history: %w", err)
	}

	first.Host = hostID()
	return start(f, logger, hostClock, first), nil
}

// endLine appends a newline if the last line has none.
func endLine(f *os.File) error {
	fi, err := f.Stat()
	if err != nil || fi.Size() == 0 {
		return err
	}

	last := make([]byte, 1)
	if _, err := f.ReadAt(last, fi.Size()-1); err != nil {
		return err
	}
	if last[0] == '\n' {
		return nil
	}

	_, err = f.WriteString("\n")
	return err
}

// New returns a Log that writes to w, for a node that shares its process with others. In its
// events Mono equals Wall, because a synctest bubble has a clock of its own. Close also closes w if
// it is an io.Closer.
func New(w io.Writer, first Event) *Log {
	return start(w, log.New(io.Discard, "", 0), nil, first)
}

func start(w io.Writer, logger *log.Logger, clock func() int64, first Event) *Log {
	l := &Log{
		node:    first.Node,
		boot:    first.Boot,
		clock:   clock,
		w:       w,
		logger:  logs.From(logger),
		done:    make(chan struct{}),
		closing: make(chan struct{}),
		pending: make(chan Event, MaxPending),
	}

	first.Name = Booted
	l.Add(first)
	go l.write()
	return l
}

// On reports whether events are being recorded, so that callers can avoid computing expensive
// fields otherwise.
func (l *Log) On() bool { return l != nil }

// Add queues an event for writing. Events are written in the order of the calls, with increasing
// timestamps. Add an event before others can see the action that it records. Add blocks only while
// MaxPending events are pending. After Close it does nothing.
func (l *Log) Add(e Event) {
	if l != nil {
		l.add(&e)
	}
}

func (l *Log) add(e *Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return
	}

	e.Wall = time.Now().UnixNano()
	e.Mono = e.Wall
	if l.clock != nil {
		e.Mono = l.clock()
	}

	e.Node = l.node
	e.Boot = l.boot
	l.pending <- *e
	if e.Name == Stopped {
		l.closed = true
		close(l.pending)
	}
}

// Close writes all pending events and a Stopped event, and closes the file. It waits for a slow
// disk. If writes keep failing, it returns an error that says how many bytes were lost. It may be
// called twice.
func (l *Log) Close() error {
	if l == nil {
		return nil
	}

	l.closeOnce.Do(func() { close(l.closing) })
	l.Add(Event{Name: Stopped})
	<-l.done
	return l.err
}

// write is the goroutine that writes the pending events.
func (l *Log) write() {
	defer close(l.done)

	var buf bytes.Buffer
	lines := json.NewEncoder(&buf)
	for e := range l.pending {
		lines.Encode(&e) // it never fails for an Event
		if len(l.pending) > 0 && buf.Len() < writeBytes {
			continue
		}
		if l.err == nil {
			l.err = l.flush(&buf)
		}
	}

	if l.err != nil {
		l.err = fmt.Errorf("history: the last %d bytes were not written: %w", buf.Len(), l.err)
	}

	if c, ok := l.w.(io.Closer); ok {
		if err := c.Close(); err != nil && l.err == nil {
			l.err = fmt.Errorf("history: %w", err)
		}
	}
}

// flush writes all of buf. It retries until the log is closed.
func (l *Log) flush(buf *bytes.Buffer) error {
	for logged := false; ; logged = true {
		_, err := buf.WriteTo(l.w)
		if err == nil {
			return nil
		}

		if !logged {
			l.logger.Error(fmt.Sprintf("history: write failed, will retry; the agent blocks when %d events are pending", MaxPending), "err", err)
		}
		select {
		case <-time.After(retryWrite):
		case <-l.closing:
			if logged {
				return err
			}
		}
	}
}
