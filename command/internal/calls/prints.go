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

// The unfinished line of a call waits within these limits, so that the lines of several calls do not mix.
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
	name        string
	waiting     []byte
	timer       *time.Timer // not nil while it runs
	inTraceback bool
}

func newPrints(out *output) *prints { return &prints{out: out, streams: map[streamKey]*stream{}} }

// add handles an event with output.
func (p *prints) add(e *api.StreamEvent) {
	p.mu.Lock()
	defer p.mu.Unlock()

	key := streamKey{e.Index, e.Stream}
	if p.streams[key] == nil {
		p.streams[key] = &stream{name: e.Stream}
	}

	s := p.streams[key]
	if s.inTraceback {
		return
	}

	s.waiting = append(s.waiting, printed(nil, e.DataBase64, e.CutBytes)...)
	if s.name != follow.Stdout {
		s.waiting, _, s.inTraceback = bytes.Cut(s.waiting, []byte(opaque.TracebackHead))
	}

	p.sendLocked(s, bytes.LastIndexByte(s.waiting, '\n')+1)
	if len(s.waiting) > maxLineBytes {
		p.sendLocked(s, wholeRunes(s.waiting))
	}
	if len(s.waiting) > 0 && s.timer == nil {
		s.timer = time.AfterFunc(maxLineDelay, func() { p.sendUnfinished(s) })
	}
}

func (p *prints) sendUnfinished(s *stream) {
	p.mu.Lock()
	defer p.mu.Unlock()

	s.timer = nil
	p.sendLocked(s, wholeRunes(s.waiting))
}

// end sends the rest of an attempt.
func (p *prints) end(index int) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, key := range []streamKey{{index, follow.Stdout}, {index, follow.Stderr}} {
		if s := p.streams[key]; s != nil {
			p.sendLocked(s, len(s.waiting))
			delete(p.streams, key)
		}
	}
}

// sendLocked sends the first n bytes that wait.
func (p *prints) sendLocked(s *stream, n int) {
	text := string(s.waiting[:n])
	s.waiting = s.waiting[n:]

	switch {
	case n == 0:
	case s.name == follow.Stdout:
		p.out.put(&reply{Stdout: text})
	default:
		p.out.put(&reply{Stderr: text})
	}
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
