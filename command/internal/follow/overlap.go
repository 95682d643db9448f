package follow

import "github.com/scagent/scagent/agent/api"

// A task can have several attempts running at once, but its events follow only one at a time. When
// they switch back to an earlier attempt, its output is sent again from the beginning. The agent
// hasn't kept the middle of that output, so a printer must rely on what it received before.

const (
	// storedHeadBytes is how much of the start of a stream the agent keeps. If it has to drop
	// output, the gap begins at this offset.
	storedHeadBytes = 64 << 10
	// maxLeft is how many earlier attempts of a task a printer remembers, in case the events switch
	// back to one. A task can't have more attempts than that open.
	maxLeft = 4
)

// overlap detects which bytes of a restarted stream have been received before. Its offsets include
// the bytes that the agent dropped.
type overlap struct {
	had     int64 // the furthest offset reached before the last rewind
	arrived int64 // the offset reached since then
}

// rewind is called when the stream begins again.
func (o *overlap) rewind() {
	o.had = max(o.had, o.arrived)
	o.arrived = 0
}

// trim returns a copy of the stream's next event, minus the part that was received before. That
// part is removed from both the data and CutBytes.
func (o *overlap) trim(e *api.StreamEvent) api.StreamEvent {
	begin := o.arrived
	o.arrived += e.CutBytes + int64(len(e.DataBase64))

	cutBegin := max(begin, storedHeadBytes)
	knownCut := min(max(o.had-cutBegin, 0), e.CutBytes)
	knownData := min(max(o.had-begin-knownCut, 0), int64(len(e.DataBase64)))

	fresh := *e
	fresh.CutBytes -= knownCut
	fresh.DataBase64 = e.DataBase64[knownData:]
	return fresh
}
