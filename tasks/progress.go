package tasks

// ProgressCode says what a Progress is about. The words never change, and later versions may add others.
type ProgressCode string

// The subjects of progress.
const (
	ProgressInput       ProgressCode = "input"       // the transfer of an input
	ProgressPreparation ProgressCode = "preparation" // the inputs, setups and images on workers
	// ProgressChanges says that all programs of a cancelled job have stopped, and that only their changes to a project are
	// still being stored. It has no Detail.
	ProgressChanges ProgressCode = "changes"
)

// Progress is a notice that replaces the last one with the same code.
type Progress struct {
	Code   ProgressCode `json:"code"`
	Detail string       `json:"detail,omitempty"` // for people, as in "n2 sets up, 40 s"; empty: the work has ended
}

// Is reports whether p has the code. p may be nil.
func (p *Progress) Is(code ProgressCode) bool { return p != nil && p.Code == code }
