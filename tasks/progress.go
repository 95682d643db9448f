package tasks

// ProgressCode says which activity a Progress reports on. Existing values never change, but later
// versions may add more.
type ProgressCode string

// The values of Progress.Code.
const (
	ProgressInput       ProgressCode = "input"       // an input is being transferred
	ProgressPreparation ProgressCode = "preparation" // workers are preparing inputs, setups or images
	// ProgressChanges says that all programs of a cancelled job have stopped, and that their
	// changes to the project are still being stored. It has no Detail.
	ProgressChanges ProgressCode = "changes"
)

// Progress is a status message in a job's event stream. It replaces the previous message with the
// same Code.
type Progress struct {
	Code   ProgressCode `json:"code"`
	Detail string       `json:"detail,omitempty"` // for display, as in "n2 sets up, 40 s"; empty when the activity has ended
}

// Is reports whether p.Code equals code. It returns false if p is nil.
func (p *Progress) Is(code ProgressCode) bool { return p != nil && p.Code == code }
