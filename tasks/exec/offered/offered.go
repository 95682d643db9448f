// Package offered gives a program the standard input that its submitter has offered without being
// asked to send it.
//
// The submitter only peeks at its input, and sends the next part when the program has read the last
// one. So a program that never reads consumes nothing. The program gets a pipe, and this package
// finds out how much it has read by asking the kernel how much is left in there.
//
// The submitter's agent keeps what has been sent, so another attempt starts from the beginning.
package offered

import (
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks/store/stream"
)

const (
	// The kernel doesn't say when a program reads, so the pipe is checked at growing intervals.
	minPoll = 250 * time.Microsecond
	maxPoll = 50 * time.Millisecond

	retryPause = 500 * time.Millisecond
	// patience is how long a submitter may take to offer its input again after its agent has restarted.
	patience = 5 * time.Second
	// lastReportTimeout limits how long an unreachable submitter delays the result.
	lastReportTimeout = 5 * time.Second

	pieceBytes = 64 << 10
)

// Submitters reaches the agents that have offers. Its methods fail with stream.ErrNoOffer if an agent
// answers that it has none.
type Submitters interface {
	OpenOffer(ctx context.Context, node, name string) (io.ReadCloser, error)
	ReportRead(ctx context.Context, node, name string, readBytes int64) error
}

// Input is the standard input of one attempt.
type Input struct {
	// Pipe is the program's end. It stays open here too, to see what the program has left in it.
	Pipe *os.File

	from       Submitters
	node, name string
	writeEnd   *os.File

	stop    context.CancelFunc
	running sync.WaitGroup

	written  atomic.Int64
	read     atomic.Int64  // as of the last check
	hasRead  chan struct{} // signals a change of read
	reported int64         // belongs to the goroutine of report until that has ended
	cutOff   error         // why the input has no proper end; belongs to the goroutine of receive likewise
}

// Open starts to pass an offer of the given node on to a new pipe. It fails if the input isn't offered
// to this worker. The caller must call Close.
func Open(ctx context.Context, from Submitters, node, name string) (*Input, error) {
	if !canWatchPipes {
		return nil, errors.ErrUnsupported
	}

	ctx, stop := context.WithCancel(ctx)
	in := &Input{from: from, node: node, name: name, stop: stop, hasRead: make(chan struct{}, 1)}

	body, err := from.OpenOffer(ctx, node, name)
	if err != nil {
		stop()
		return nil, err
	}
	if in.Pipe, in.writeEnd, err = os.Pipe(); err != nil {
		body.Close()
		stop()
		return nil, err
	}

	pieces := make(chan []byte)
	in.running.Go(func() { in.receive(ctx, body, pieces) })
	in.running.Go(func() { in.feed(ctx, pieces) })
	in.running.Go(func() { in.report(ctx) })
	return in, nil
}

// receive sends the input to pieces, and closes it at the end. After a broken connection, it continues
// where it was.
func (in *Input) receive(ctx context.Context, body io.ReadCloser, pieces chan<- []byte) {
	defer close(pieces)

	var received int64
	for {
		_, err := io.CopyN(io.Discard, body, received)
		for err == nil {
			piece := make([]byte, pieceBytes)
			var n int
			n, err = body.Read(piece)
			received += int64(n)

			select {
			case pieces <- piece[:n]:
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		body.Close()

		if err == io.EOF {
			return
		}
		if body, err = in.reopen(ctx); err != nil {
			if ctx.Err() == nil {
				in.cutOff = err
				markEnd(ctx, pieces, received)
			}
			return
		}
	}
}

// markEnd ends an input that was cut off while empty with a NUL. Otherwise nothing would show whether
// the program has read up to that false end.
func markEnd(ctx context.Context, pieces chan<- []byte, received int64) {
	if received > 0 {
		return
	}

	select {
	case pieces <- []byte{0}:
	case <-ctx.Done():
	}
}

// reopen waits for the submitter's agent as long as the attempt runs, and for its offer with patience.
func (in *Input) reopen(ctx context.Context) (io.ReadCloser, error) {
	for refusals := 0; pause(ctx, retryPause); {
		body, err := in.from.OpenOffer(ctx, in.node, in.name)
		if errors.Is(err, stream.ErrNoOffer) {
			refusals++
		}
		if err == nil || refusals > int(patience/retryPause) {
			return body, err
		}
	}
	return nil, ctx.Err()
}

// feed writes the pieces to the pipe, and watches the program read them.
func (in *Input) feed(ctx context.Context, pieces <-chan []byte) {
	defer in.writeEnd.Close()

	var pending []byte
	for poll := minPoll; ctx.Err() == nil; poll = min(2*poll, maxPoll) {
		if len(pending) > 0 {
			in.writeEnd.SetWriteDeadline(time.Now().Add(poll))
			n, _ := in.writeEnd.Write(pending) // only the deadline can interrupt it, because Pipe is open
			in.written.Add(int64(n))
			pending = pending[n:]
		} else {
			var check <-chan time.Time
			if in.read.Load() < in.written.Load() {
				check = time.After(poll)
			}

			var isOpen bool
			select {
			case pending, isOpen = <-pieces:
				if !isOpen {
					return
				}
				poll = minPoll
			case <-check:
			}
		}

		if in.measure() {
			poll = minPoll
		}
	}
}

// measure updates in.read, and reports whether it has grown. Nothing may be written meanwhile.
func (in *Input) measure() bool {
	read := in.written.Load() - unreadBytes(in.Pipe)
	if read <= in.read.Load() {
		return false
	}

	in.read.Store(read)
	select {
	case in.hasRead <- struct{}{}:
	default:
	}
	return true
}

// report tells the submitter how much the program has read, whenever that changes.
func (in *Input) report(ctx context.Context) {
	for {
		select {
		case <-in.hasRead:
		case <-ctx.Done():
			return
		}

		for in.reportOnce(ctx) != nil && pause(ctx, retryPause) {
		}
	}
}

func (in *Input) reportOnce(ctx context.Context) error {
	read := in.read.Load()
	if read == in.reported {
		return nil
	}

	err := in.from.ReportRead(ctx, in.node, in.name, read)
	if err == nil {
		in.reported = read
	}
	return err
}

// Close is called when the program has ended. It reports whether the program has read anything. The
// error says that it has read up to a false end of its input.
func (in *Input) Close() (hasRead bool, _ error) {
	in.stop()
	in.running.Wait()
	in.measure()
	in.Pipe.Close()

	// After an error, the submitter only consumes less of its pipe than the program has read.
	ctx, cancel := context.WithTimeout(context.Background(), lastReportTimeout)
	defer cancel()
	in.reportOnce(ctx)

	read := in.read.Load()
	if read > 0 && read == in.written.Load() {
		return true, in.cutOff
	}
	return read > 0, nil
}

// pause waits, and reports whether ctx is still alive afterwards.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
