package wire

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// setupStates maps the state number in a setup log frame to its tasks.SetupState.
var setupStates = []tasks.SetupState{tasks.SetupStateRunning, tasks.SetupStateDone, tasks.SetupStateFailed, tasks.SetupStateStopped}

// SetupLogHandler is implemented by a FromWorker that stores the output of setups. If it isn't
// implemented, the link skips these frames.
type SetupLogHandler interface {
	// SetupLog delivers part of the output of a setup that the attempt k waited for. part.Worker
	// isn't set.
	SetupLog(l *Link, k Key, part tasks.SetupLog)
}

// SendSetupLog sends at most tasks.MaxSetupLogBytes of a setup's output.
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
	state := min(int(d.u8()), len(setupStates)-1) // treat an unknown state from a later version as stopped
	offset := d.u64()
	if d.bad || offset > math.MaxInt64-tasks.MaxSetupLogBytes || len(d.b) > tasks.MaxSetupLogBytes {
		return false
	}

	if h, ok := to.(SetupLogHandler); ok {
		h.SetupLog(l, k, tasks.SetupLog{ID: id, State: setupStates[state], Offset: int64(offset), Output: d.b})
	}
	return true
}
