package phrase

// EarlierResultsMissingText is part of Cause.Omission if CheckpointResults.LacksFiles is set. Some
// stored results have it only in their text.
const EarlierResultsMissingText = "it has continued from a checkpoint that lacks files or output of earlier attempts; logs -attempt prints their output"

// NotInImageText separates the program's name from the image's name, in the text of an outcome with
// the code NotFound.
const NotInImageText = ": no such program in the image "

// WholeSnapshotStep begins the status text of a worker that must download a whole snapshot because it
// lacks FUSE. The sizes follow it.
const WholeSnapshotStep = "has no FUSE, so it receives all files of the image mine that it lacks: "

// EntrypointAdvice is the hint that goes with Cause.WithoutEntrypoint.
const EntrypointAdvice = "if it needs the image's ENTRYPOINT or WORKDIR, add -entrypoint"

// OutOfMemoryText begins the error message of a task that the kernel killed for lack of memory.
const OutOfMemoryText = "killed for lack of memory: "

// ProgressText begins a notice about the transfer of an input, which replaces the previous such
// notice. With nothing after it, it means that the transfer has ended.
const ProgressText = "sending an input: "

// PreparingText begins a notice about workers that are preparing tasks, as in "n2 sets up, 40 s",
// which replaces the previous such notice. With nothing after it, it means that the preparations have
// ended.
const PreparingText = "preparing: "

// KilledText begins Outcome.Text for a task that succeeded but left processes running. Their names
// follow it.
const KilledText = "processes that it left running were killed: "

// ReplacedText begins the warning that a task's inputs have overwritten files that its setup created.
// The warning is the last part of Outcome.Text, even if the program failed.
const ReplacedText = "-in replaces "

// NoWorkerLeftText ends the error message of a task that every matching worker failed to prepare,
// after the names of those workers.
const NoWorkerLeftText = "; no other worker is left)"

// These texts report that a task's files don't fit on the disk of the agent that stores its job, and
// are followed by that agent's name.
const (
	// FilesWaitText begins Result.Waits for a task that has run, but can't end until its files are
	// stored.
	FilesWaitText = "its files wait for room on the disk of "
	// FilesDroppedText is part of Outcome.Text for a cancelled task, whose files are discarded
	// instead.
	FilesDroppedText = "its files were dropped for lack of room on the disk of "
)

// These prefixes begin the message of a task that was cancelled by a Halt, or because its Start
// condition can't be met.
const (
	HaltedPrefix     = "halted after "
	NotStartedPrefix = "not started: "
)
