package hook

import (
	"bytes"
	"cmp"
	"context"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"golang.org/x/time/rate"
)

const (
	// outputBytes is how much output of each run is logged.
	outputBytes = 64 << 10
	// lineBytes is the length at which a long line is split.
	lineBytes = 1 << 10
	// lineRate is how many lines a second are logged for one hook, after an initial burst of
	// lineBurst.
	lineRate, lineBurst = 10, 1000
	// floodBytes is how many bytes a second are read and discarded once outputBytes is exceeded, so
	// that a command that writes endlessly doesn't keep the agent busy.
	floodBytes = 16 << 20
	// firstBytes is how much of the first line of standard error is quoted in the error of a failed run.
	firstBytes = 200
)

// output logs the output of one run.
type output struct {
	r     *runner
	event string
	ctx   context.Context // ends when the run must end
	slow  *rate.Limiter   // limits how fast discarded output is read

	// buffers is true if the hook's previous run failed. Lines are then held back until the end
	// method decides whether to log them, so that a hook that fails for every event doesn't repeat
	// its output in the log.
	buffers bool

	mu       sync.Mutex     // guards the fields below; not held over I/O
	buffered []bufferedLine // lines held back while buffers is true
	left     int            // bytes that may still be logged
	dropped  int64          // bytes that were not logged
	lines    int            // lines above lineRate, which were not logged
}

// bufferedLine is a line of output with the name of its stream.
type bufferedLine struct{ stream, text string }

// end logs the buffered lines if logBuffered is set, and otherwise drops them. The command must have ended.
func (o *output) end(logBuffered bool) {
	o.buffers = false
	if logBuffered {
		for _, l := range o.buffered {
			o.line(l.stream, l.text)
		}
	}
}

// reserve returns how many of the next n bytes may be logged, and counts the rest as dropped.
func (o *output) reserve(n int) int {
	o.mu.Lock()
	defer o.mu.Unlock()

	logged := min(n, o.left)
	o.left -= logged
	o.dropped += int64(n - logged)
	return logged
}

// line logs a line, buffers it, or drops it if the hook exceeds lineRate.
func (o *output) line(stream, line string) {
	logged := !o.buffers && o.r.lines.Allow()
	if logged {
		o.r.h.cfg.log().Info("hook: output",
			"hook", o.r.name, logs.Quoted("event", o.event), "stream", stream, logs.Quoted("text", line))
	}

	o.mu.Lock()
	defer o.mu.Unlock()

	switch {
	case o.buffers:
		o.buffered = append(o.buffered, bufferedLine{stream: stream, text: line})
	case !logged:
		o.lines++
	}
}

// stream is standard output or standard error of a run. Only one goroutine uses it.
type stream struct {
	o       *output
	name    string
	partial []byte // the current line so far
	first   string // the beginning of the first line that is not blank
}

// Write logs each complete line. Beyond outputBytes it discards the output, and blocks as needed to
// slow the command down to floodBytes a second.
func (s *stream) Write(b []byte) (int, error) {
	logged := s.o.reserve(len(b))
	s.add(b[:logged])

	for rest := len(b) - logged; rest > 0; rest -= floodBytes {
		s.o.slow.WaitN(s.o.ctx, min(rest, floodBytes)) // an error means that the run must end, and need not wait
	}
	return len(b), nil
}

// add splits b into lines of at most lineBytes, and logs the complete ones.
func (s *stream) add(b []byte) {
	for len(b) > 0 {
		n := min(lineBytes-len(s.partial), len(b))
		line, _, complete := bytes.Cut(b[:n], []byte("\n"))
		s.partial = append(s.partial, line...)
		b = b[len(line):]
		if complete {
			b = b[1:]
		}

		if complete || len(s.partial) == lineBytes {
			s.flush()
		}
	}
}

// flush logs s.partial as a line unless it is empty, and starts the next line.
func (s *stream) flush() {
	if line := strings.TrimRight(string(s.partial), "\r"); line != "" {
		s.first = cmp.Or(s.first, strings.TrimSpace(phrase.Clean(phrase.Cut(line, firstBytes))))
		s.o.line(s.name, line)
	}
	s.partial = s.partial[:0]
}

// reply is the standard output of a command that answers a request.
type reply struct {
	bytes.Buffer
	tooLarge func()
}

// Write keeps at most MaxReplyBytes, and calls tooLarge if there are more.
func (r *reply) Write(b []byte) (int, error) {
	if r.Len()+len(b) > MaxReplyBytes {
		r.tooLarge()
		return len(b), nil
	}
	return r.Buffer.Write(b)
}
