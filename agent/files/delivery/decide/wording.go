package decide

// String returns the words that follow the file's name in a message.
func (r Reason) String() string {
	switch r {
	case Edited:
		return "was changed locally after it was uploaded"
	case EditedInput:
		return "was changed locally, but not by the task"
	case Unseen:
		return "wasn't uploaded"
	case RemovedHere:
		return "was removed locally after it was uploaded"
	case LinkForFile:
		return "is a symbolic link locally, but was uploaded as a file"
	case Open:
		return "is open in another program, whose writes would be lost"
	case SameAddition:
		return "received the same appended text from another task"
	case OwnOutput:
		return "receives this command's output"
	case OfOtherTask:
		return "was changed by another task"
	case OfNewerJob:
		return "comes from a newer job"
	case OfAnotherJob:
		return "another of these jobs has a result with the same name"
	case OnlyPointer:
		return "is only a pointer of Git LFS or git-annex in the task's copy"
	case Doubted:
		return "is replaced by a result that may be wrong"
	}
	return string(r)
}
