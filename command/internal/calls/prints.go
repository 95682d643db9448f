package calls

import (
	"bytes"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks/opaque"
)

// The unfinished line of a call waits within these limits. It then travels in pieces, because only the caller knows
// whether a person watches its output.
const (
	maxLineDelay = 200 * time.Millisecond
	maxLineBytes = 64 << 10
)

// prints passes on what running calls print. It omits their tracebacks, which the caller gets with the exceptions.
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
	timer       *time.Timer // not nil while it runs
	inLine      bool        // the caller has the beginning of an open line
	inTraceback bool
}

func newPrints(out *output) *prints { return &prints{out: out, streams: map[streamKey]*stream{}} }

// add handles an event with output.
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

// end sends the rest of an attempt, and gives its open lines their final state.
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

// sendLocked sends the first n bytes that wait.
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

// wholeRunes returns the length of b without an unfinished character at its end.
func wholeRunes(b []byte) int {
	for n := max(0, len(b)-utf8.UTFMax); n < len(b); n++ {
		if !utf8.FullRune(b[n:]) {
			return n
		}
	}
	return len(b)
}
