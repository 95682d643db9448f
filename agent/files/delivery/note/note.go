// Package note defines the warnings and notes that delivering a task's files can produce.
package note

import "fmt"

// Note is a message to the user about a task's files. Programs should rely only on Code and
// Pattern, not on Text.
type Note struct {
	Code    Code
	Pattern string // the output pattern that matched nothing, if Code is Missing
	Text    string
}

// Code identifies the kind of a Note.
type Code uint8

// The codes.
const (
	LeftOut          Code = iota // a file was left out, usually by the worker
	Missing                      // a pattern has matched no file
	Renamed                      // a result was written under a different name
	Unwritten                    // a file couldn't be written, besides the one in the error
	Interrupted                  // the delivery of a killed command is being finished
	Kept                         // a local file or directory was kept
	Removed                      // says where removed files were backed up
	StaysOpen                    // a file wasn't removed, because it is open
	Superseded                   // the result of a newer job, or of another task, was kept
	ChangedMeanwhile             // local files are newer than the results
	Partial                      // some changes of a failed task are missing
	KeptChanges                  // a failed task's changes weren't applied, but are stored with the job
	Yielded                      // backups were deleted early to free space
	Saved                        // local files were backed up, and then replaced
	Replaced                     // a directory replaced a symbolic link from an earlier task
	SavedInDoubt                 // like Saved, but the task may not have done all its work
	LFSPointer                   // a task returned pointers of Git LFS or git-annex instead of files
	KeptVirtualenv               // a task's changes would have broken a local virtualenv, and were dropped
)

// New returns a note with a formatted text.
func New(code Code, format string, a ...any) Note {
	return Note{Code: code, Text: fmt.Sprintf(format, a...)}
}

// Texts returns the Text of each note.
func Texts(notes []Note) (texts []string) {
	for _, n := range notes {
		texts = append(texts, n.Text)
	}
	return texts
}
