package calls

import (
	"bytes"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks/aspect/opaque"
)

// An unfinished line of output is buffered up to these limits, and then sent in pieces. The Python
// or Node.js process decides how to print the pieces, because only it knows whether a person is
// watching its output.
const (
	maxLineDelay = 200 * time.Millisecond
	maxLineBytes = 64 << 10
)

// prints forwards the output of running calls. It drops tracebacks, because the caller receives
// them with the exceptions.
type prints struct {
	out *output

	mu      sync.Mutex // guards streams and their fields; lock order: mu, then output.mu
	streams map[streamKey]*stream
}

type streamKey struct {
	index int
	name  string
}

type stream struct {
	streamKey
	waiting     []byte
	timer       *time.Timer // non-nil while the timer is running
	inLine      bool        // part of the current line has already been sent
	inTraceback bool
}

func newPrints(out *output) *prints { return &prints{out: out, streams: map[streamKey]*stream{}} }

// add buffers the data of an output event, and forwards any complete lines.
func (p *prints) add(e *api.StreamEvent) {
	p.mu.Lock()
	defer p.mu.Unlock()

	key := streamKey{e.Index, e.Stream}
	if p.streams[key] == nil {
		p.streams[key] = &stream{streamKey: key}
	}

	s := p.streams[key]
	if s.inTraceback {
		return
	}

	s.waiting = append(s.waiting, printed(nil, e.DataBase64, e.CutBytes)...)
	if s.name != follow.Stdout {
		s.waiting, _, s.inTraceback = bytes.Cut(s.waiting, []byte(opaque.TracebackHead))
	}

	if last := bytes.LastIndexByte(s.waiting, '\n'); last >= 0 {
		p.sendLocked(s, last+1, lineEnded)
	}
	if len(s.waiting) > maxLineBytes {
		p.sendLocked(s, wholeRunes(s.waiting), lineOpen)
	}
	if len(s.waiting) > 0 && s.timer == nil {
		s.timer = time.AfterFunc(maxLineDelay, func() { p.sendUnfinished(s) })
	}
}

func (p *prints) sendUnfinished(s *stream) {
	p.mu.Lock()
	defer p.mu.Unlock()

	s.timer = nil
	if n := wholeRunes(s.waiting); n > 0 {
		p.sendLocked(s, n, lineOpen)
	}
}

// end sends the remaining output of a task's attempt, and closes any unfinished line with the given
// state.
func (p *prints) end(index int, state lineState) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, key := range []streamKey{{index, follow.Stdout}, {index, follow.Stderr}} {
		s := p.streams[key]
		if s == nil {
			continue
		}

		if s.inLine || len(s.waiting) > 0 {
			p.sendLocked(s, len(s.waiting), state)
		}
		delete(p.streams, key)
	}
}

// sendLocked sends the first n bytes of s.waiting.
func (p *prints) sendLocked(s *stream, n int, state lineState) {
	r := &reply{}
	if s.name == follow.Stdout {
		r.Stdout = string(s.waiting[:n])
	} else {
		r.Stderr = string(s.waiting[:n])
	}

	if s.inLine || state != lineEnded {
		r.Piece = &piece{Task: s.index, Stream: s.name, State: state}
	}
	p.out.put(r)

	s.waiting = s.waiting[n:]
	s.inLine = state == lineOpen
}

// wholeRunes returns the length of b, not counting an incomplete UTF-8 sequence at its end.
func wholeRunes(b []byte) int {
	for n := max(0, len(b)-utf8.UTFMax); n < len(b); n++ {
		if !utf8.FullRune(b[n:]) {
			return n
		}
	}
	return len(b)
}
