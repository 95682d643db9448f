package tasks

// These texts are for scagent's own use. They report that a task's files don't fit on the disk of
// the agent that stores its job, and are followed by that agent's name.
const (
	// FilesWaitText begins Result.Waits for a task that has run, but can't end until its files are
	// stored.
	FilesWaitText = "its files wait for room on the disk of "
	// FilesDroppedText is part of Outcome.Text for a cancelled task, whose files are discarded
	// instead.
	FilesDroppedText = "its files were dropped for lack of room on the disk of "
)
