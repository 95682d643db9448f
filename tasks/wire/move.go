package wire

import (
	"encoding/binary"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// maxPhaseBytes is the maximum length of a phase's name.
const maxPhaseBytes = 32

// Prospect gives the details of a Preparation's current step. The master uses them to decide
// whether to move the task to another worker.
type Prospect struct {
	Phase   tasks.Phase // empty if the worker is too old to send it
	Movable bool        // the worker would give up the attempt if asked with SendMove

	// These fields describe the download of the inputs that the worker lacked. They are 0 during
	// other steps.
	ArrivedBytes, TotalBytes int64
	Left                     time.Duration // the estimated time for the rest
}

// keyedProspect holds a Prospect, which is sent in its own frame just before the step that it
// describes.
type keyedProspect struct {
	key Key
	Prospect
}

// MoveHandler is implemented by a FromMaster that can give up an attempt that it is still
// preparing.
type MoveHandler interface {
	// Move ends an attempt with tasks.CauseMoved if it is still waiting for a preparation step or an
	// input. Otherwise it does nothing.
	Move(l *Link, k Key)
}

// SpeedHandler is implemented by a FromWorker that moves tasks between workers. If it isn't
// implemented, the link skips speed frames.
type SpeedHandler interface {
	// Speed reports how fast the worker has received its recent inputs.
	Speed(l *Link, bytesPerSecond int64)
}

// SendMove asks the worker to give up an attempt that it prepares.
func (l *Link) SendMove(k Key) error {
	return l.send(func(b []byte) []byte { return appendMove(b, k) })
}

// SendSpeed reports the speed of downloads.
func (l *Link) SendSpeed(bytesPerSecond int64) error {
	return l.send(func(b []byte) []byte { return appendSpeed(b, bytesPerSecond) })
}

func appendMove(b []byte, k Key) []byte {
	b, at := begin(b, typeMove)
	return end(appendKey(b, k), at)
}

func appendSpeed(b []byte, bytesPerSecond int64) []byte {
	b, at := begin(b, typeSpeed)
	return end(binary.BigEndian.AppendUint64(b, uint64(bytesPerSecond)), at)
}

func appendPhase(b []byte, k Key, p Prospect) []byte {
	var movable byte
	if p.Movable {
		movable = 1
	}

	b, at := begin(b, typePhase)
	b = appendKey(b, k)
	b = append(b, movable)
	for _, n := range []int64{p.ArrivedBytes, p.TotalBytes, int64(p.Left)} {
		b = binary.BigEndian.AppendUint64(b, uint64(max(n, 0)))
	}
	b = appendBytes(b, string(p.Phase))
	return end(b, at)
}

// handlePhase decodes a Prospect and keeps it for the preparing frame that follows. It reports
// whether b is valid. Later versions may append fields.
func (l *Link) handlePhase(b []byte) bool {
	d := decoder{b: b}
	p := &l.prospect
	p.key = d.key()
	p.Movable = d.flag()
	p.ArrivedBytes = int64(d.u64())
	p.TotalBytes = int64(d.u64())
	p.Left = time.Duration(d.u64())
	p.Phase = tasks.Phase(phrase.Line(phrase.Cut(d.text(), maxPhaseBytes)))
	return !d.bad && min(p.ArrivedBytes, p.TotalBytes, int64(p.Left)) >= 0
}

// takeProspect returns the prospect that has arrived for the step of k, or the zero value.
func (l *Link) takeProspect(k Key) Prospect {
	p := l.prospect
	l.prospect = keyedProspect{}
	if p.key != k {
		return Prospect{}
	}
	return p.Prospect
}
