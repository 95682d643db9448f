package tasks

// MaxSetupLogBytes is how much of the end of a setup's output is kept.
const MaxSetupLogBytes = 64 << 10

// SetupState says how far a setup is. The words never change, and later versions may add others.
type SetupState string

// The states of a setup.
const (
	SetupStateRunning SetupState = "running"
	SetupStateDone    SetupState = "done"
	SetupStateFailed  SetupState = "failed"
	SetupStateStopped SetupState = "stopped" // the tasks were cancelled, moved or lost before its end
)

// SetupLog is the output of one run of a setup on one worker, with both streams together.
type SetupLog struct {
	ID     uint32     `json:"id"`     // tells the setups of a worker apart
	Worker string     `json:"worker"` // its name
	State  SetupState `json:"state"`
	Offset int64      `json:"offset"` // how many bytes precede Output
	Output []byte     `json:"output_base64"`
}

// End returns the offset after Output.
func (l *SetupLog) End() int64 { return l.Offset + int64(len(l.Output)) }

// Skip removes the output before an offset.
func (l *SetupLog) Skip(offset int64) {
	offset = min(max(offset, l.Offset), l.End())
	l.Output = l.Output[offset-l.Offset:]
	l.Offset = offset
}
