// Package note has the remarks of a delivery. It is not part of the stable API.
package note

import "fmt"

// Note is a remark about the files of a task. Programs read only its Code and Pattern.
type Note struct {
	Code    Code
	Pattern string // of a Missing output
	Text    string
}

// Code is the subject of a Note.
type Code uint8

// The codes.
const (
	LeftOut          Code = iota // the worker has left a file out
	Missing                      // a pattern has matched no file
	Renamed                      // a result has another name here
	Unwritten                    // a further file has not arrived
	Interrupted                  // the delivery of a killed command is finished
	Kept                         // a file or directory here stays
	Removed                      // where the removed files are
	StaysOpen                    // an open file is not removed
	CountsOnce                   // several tasks have made the same addition
	Superseded                   // the result of a newer job stays
	ChangedMeanwhile             // files here are newer than the results
	Partial                      // some changes of a failed task are missing
	KeptChanges                  // the changes of a failed task wait with the job
	Yielded                      // saved files were deleted early
	Saved                        // files here were saved, and then replaced
	Replaced                     // a returned link has given way
	SavedInDoubt                 // as Saved, for a doubtful success
	LFSPointer                   // a task returned Git LFS pointers instead of files
)

// New returns a note with a formatted text.
func New(code Code, format string, a ...any) Note {
	return Note{Code: code, Text: fmt.Sprintf(format, a...)}
}

// Texts returns the sentences of notes.
func Texts(notes []Note) (texts []string) {
	for _, n := range notes {
		texts = append(texts, n.Text)
	}
	return texts
}
