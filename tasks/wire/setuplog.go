package wire

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// setupStates has the states of a setup by their numbers in a frame.
var setupStates = []tasks.SetupState{tasks.SetupStateRunning, tasks.SetupStateDone, tasks.SetupStateFailed, tasks.SetupStateStopped}

// SetupLogHandler is implemented by a FromWorker that keeps the output of setups. For others, the link skips these frames.
type SetupLogHandler interface {
	// SetupLog brings a part of the output of a setup for which an attempt has waited. Its Worker is empty.
	SetupLog(l *Link, k Key, part tasks.SetupLog)
}

// SendSetupLog sends at most tasks.MaxSetupLogBytes of a setup's output. Older nodes ignore it.
func (l *Link) SendSetupLog(k Key, part tasks.SetupLog) error {
	return l.send(func(b []byte) []byte { return appendSetupLog(b, k, part) })
}

func appendSetupLog(b []byte, k Key, part tasks.SetupLog) []byte {
	b, at := begin(b, typeSetupLog)
	b = appendKey(b, k)
	b = binary.BigEndian.AppendUint32(b, part.ID)
	b = append(b, byte(slices.Index(setupStates, part.State)))
	b = binary.BigEndian.AppendUint64(b, uint64(part.Offset))
	b = append(b, part.Output...)
	return end(b, at)
}

// handleSetupLog decodes a frame and calls its handler. It returns false if the body is malformed.
func (l *Link) handleSetupLog(b []byte, to FromWorker) bool {
	d := decoder{b: b}
	k := d.key()
	id := d.u32()
	state := min(int(d.u8()), len(setupStates)-1) // that of a later version counts as stopped
	offset := d.u64()
	if d.bad || offset > math.MaxInt64-tasks.MaxSetupLogBytes || len(d.b) > tasks.MaxSetupLogBytes {
		return false
	}

	if h, ok := to.(SetupLogHandler); ok {
		h.SetupLog(l, k, tasks.SetupLog{ID: id, State: setupStates[state], Offset: int64(offset), Output: d.b})
	}
	return true
}
