// Package unsent describes the files that a client couldn't send with a task.
package unsent

// Draft marks a task in a batch that the client couldn't complete, for example because an input file
// was unreadable. Such a task fails without running, until a retry supplies its files. Paths that
// aren't UTF-8 are escaped as in the JSON of tasks.Origin.
type Draft struct {
	// Reason is the error message for the task.
	Reason string `json:"reason,omitempty"`

	// Files and Stdin are the missing inputs, by their paths on the client's host. If both are
	// empty, no retry can complete the task.
	Files []DraftFile `json:"files,omitempty"`
	Stdin string      `json:"stdin,omitempty"`

	// Place identifies the user, the host and the directory for which the paths are valid, in a
	// format that the client chooses.
	Place string `json:"place,omitempty"`
	// By is the submitting user, as in Task.By. The agent sets it, and shows the paths only to that
	// user.
	By string `json:"by,omitempty"`
}

// DraftFile is an input file of a Draft that the client didn't read.
type DraftFile struct {
	Path    string `json:"path"`
	Name    string `json:"name"`              // the file's path in the work directory
	Pattern string `json:"pattern,omitempty"` // a glob pattern that selects the files, instead of Path
}

// LacksFiles reports whether a retry could complete the task by supplying files. d may be nil.
func (d *Draft) LacksFiles() bool { return d != nil && (len(d.Files) > 0 || d.Stdin != "") }
