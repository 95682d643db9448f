package decide

import "cmp"

// String returns the words that follow the file's name in a message.
func (r Reason) String() string { return cmp.Or(wording[r], string(r)) }

var wording = map[Reason]string{
	Edited:       "was changed locally after it was uploaded",
	EditedInput:  "was changed locally, but not by the task",
	Unseen:       "wasn't uploaded",
	RemovedHere:  "was removed locally after it was uploaded",
	LinkForFile:  "is a symbolic link locally, but was uploaded as a file",
	Open:         "is open in another program, whose writes would be lost",
	SameAddition: "received the same appended text from another task",
	OwnOutput:    "receives this command's output",
	OfOtherTask:  "was changed by another task",
	OfNewerJob:   "comes from a newer job",
	OfAnotherJob: "another of these jobs has a result with the same name",
	Doubted:      "is replaced by a result that may be wrong",
}
