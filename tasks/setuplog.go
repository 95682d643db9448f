package tasks

// MaxSetupLogBytes is how much of a setup's output is kept. Only the end of longer output is kept.
const MaxSetupLogBytes = 64 << 10

// SetupState says whether a setup is running, or how it ended. Existing values never change, but
// later versions may add more.
type SetupState string

// The values of SetupLog.State.
const (
	SetupStateRunning SetupState = "running"
	SetupStateDone    SetupState = "done"
	SetupStateFailed  SetupState = "failed"
	SetupStateStopped SetupState = "stopped" // its tasks were cancelled, moved or lost before it ended
)

// SetupLog is the output of one execution of a setup on one worker, with standard output and
// standard error combined.
type SetupLog struct {
	ID     uint32     `json:"id"`     // distinguishes the setups on one worker
	Worker string     `json:"worker"` // the worker's name
	State  SetupState `json:"state"`
	Offset int64      `json:"offset"` // how many bytes of output came before Output
	Output []byte     `json:"output_base64"`
}

// End returns the offset of the first byte after Output.
func (l *SetupLog) End() int64 { return l.Offset + int64(len(l.Output)) }

// Skip removes the part of Output that lies before offset, and updates l.Offset.
func (l *SetupLog) Skip(offset int64) {
	offset = min(max(offset, l.Offset), l.End())
	l.Output = l.Output[offset-l.Offset:]
	l.Offset = offset
}
