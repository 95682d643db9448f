package wire

import (
	"encoding/binary"
	"time"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Preparation is the progress of an attempt before its program starts.
type Preparation struct {
	Step string        // such as "is setting up"; empty once the preparation has ended
	Age  time.Duration // since the preparation began or, without a step, since it ended
	Prospect
}

// PreparationHandler is implemented by a FromWorker that tracks how attempts are being prepared. If
// it isn't implemented, the link skips these frames.
type PreparationHandler interface {
	// Preparing reports a new step of an attempt. The worker repeats the last one on each new link.
	Preparing(l *Link, k Key, p Preparation)
}

// SendPreparing reports a step of the attempt's preparation. It arrives before later output.
func (l *Link) SendPreparing(k Key, p Preparation) error {
	return l.send(func(b []byte) []byte { return appendPreparing(b, k, p) })
}

func appendPreparing(b []byte, k Key, p Preparation) []byte {
	if p.Phase != "" {
		b = appendPhase(b, k, p.Prospect)
	}

	b, at := begin(b, typePreparing)
	b = appendKey(b, k)
	b = binary.BigEndian.AppendUint64(b, uint64(max(p.Age, 0)))
	b = append(b, phrase.Cut(p.Step, MaxTextBytes)...)
	return end(b, at)
}

// handlePreparing decodes a preparing frame and calls its handler. It returns false if the body is malformed.
func (l *Link) handlePreparing(b []byte, to FromWorker) bool {
	d := decoder{b: b}
	k := d.key()
	age := time.Duration(d.u64())
	if d.bad || age < 0 || len(d.b) > MaxTextBytes {
		return false
	}

	if h, ok := to.(PreparationHandler); ok {
		h.Preparing(l, k, Preparation{Step: d.rest(), Age: age, Prospect: l.takeProspect(k)})
	}
	return true
}
