package tasks

// Draft marks a task of a batch that its client could not complete. Such a task fails without an attempt, until a retry
// brings its files. Paths that are not UTF-8 are escaped as in the JSON of Origin.
type Draft struct {
	// Reason is the text of the failure.
	Reason string `json:"reason,omitempty"`

	// Files and Stdin name what the task lacks, on the host of the client. Without them, no retry can complete it.
	Files []DraftFile `json:"files,omitempty"`
	Stdin string      `json:"stdin,omitempty"`

	// Place names the user, the host and the directory for which the paths hold, in the client's words.
	Place string `json:"place,omitempty"`
	// By is the Task.By of the submission. The agent sets it, and shows the paths only to that user.
	By string `json:"by,omitempty"`
}

// DraftFile is an input that was not read.
type DraftFile struct {
	Path    string `json:"path"`
	Name    string `json:"name"`              // in the work directory
	Pattern string `json:"pattern,omitempty"` // selects the files in place of Path
}

// LacksFiles reports whether files would complete the task. d may be nil.
func (d *Draft) LacksFiles() bool { return d != nil && (len(d.Files) > 0 || d.Stdin != "") }
