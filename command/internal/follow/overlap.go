package follow

import "github.com/scagent/scagent/agent/api"

// A task can have several open attempts, and its events show one at a time. When they return to an attempt, its output
// comes again from the beginning. The agent has not kept the middle of that output, so a printer must use what it has had.

const (
	// storedHeadBytes is how much of a stream the agent stores before the bytes that it cuts.
	storedHeadBytes = 64 << 10
	// maxLeft is how many attempts of a task a printer remembers for their return. No more can be open.
	maxLeft = 4
)

// overlap recognizes the bytes of a stream that come again. Its offsets include the bytes that were cut.
type overlap struct {
	had     int64 // the end of the bytes that came before the last rewind
	arrived int64 // the end of those that came since
}

// rewind is called when the stream begins again.
func (o *overlap) rewind() {
	o.had = max(o.had, o.arrived)
	o.arrived = 0
}

// trim returns the next event of the stream without the bytes that came before, and without the cut ones among them.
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
