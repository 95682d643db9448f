package tasks

// These texts describe the files of a task that do not fit on the disk of the agent that keeps it. The name of that
// agent follows them.
const (
	// FilesWaitText begins Result.Waits of a task that has run, and ends when its files are stored.
	FilesWaitText = "its files wait for room on the disk of "
	// FilesDroppedText is part of the text of a cancelled task, which does not wait for room.
	FilesDroppedText = "its files were dropped for lack of room on the disk of "
)
