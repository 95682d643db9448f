package tasks

import "slices"

// EarlierResultsMissingText is for scagent's own use. It is part of Cause.Omission if
// CheckpointResults.LacksFiles is set. Some stored results have it only in their text.
const EarlierResultsMissingText = "it has continued from a checkpoint that lacks files or output of earlier attempts; logs -attempt prints their output"

// CheckpointResults is for scagent's own use. It holds the output files and the printed output that
// a task's attempts had produced when a CheckpointCopy was saved. It must not be modified.
type CheckpointResults struct {
	Work string // as in Checkpoint.Work; if the task's differs, the files are Outdated

	// Layers are trees that contain the output files. Files in a later layer replace those in
	// earlier ones. Copies of a checkpoint share layers, so that a file isn't uploaded again with
	// each copy.
	Layers []Content

	LacksFiles bool     // files were Lost at some point, or an attempt resumed from a copy without results
	Unfinished []string // some of the output files that were being written, are newer than the checkpoint, or were unreadable
	Remade     []string // some of the output files that more than one attempt has written

	// Output is what the attempts have printed.
	Output SavedOutput

	// LayerFiles lists the files, but not the directories, that each of Layers provides. It is
	// missing in some stored copies.
	LayerFiles []FileNames `codec:",omitempty"`
	// Lost lists the output files that belong to the checkpoint but are in no layer. The task fails
	// unless it creates them again.
	Lost FileNames `codec:",omitempty"`
	// Outdated lists the files that were created with a different command, variables or inputs.
	Outdated FileNames `codec:",omitempty"`
}

// FileNames is for scagent's own use. It is a list of output files, which is cut off if it gets too
// long. It must not be modified.
type FileNames struct {
	Names []string // sorted
	More  bool     // there are more files, whose names were cut off or never recorded
}

// IsEmpty reports whether there are no files, either listed or unlisted.
func (f FileNames) IsEmpty() bool { return len(f.Names) == 0 && !f.More }

// SavedOutput is for scagent's own use. It holds a task's standard output and standard error up to
// a CheckpointCopy.
type SavedOutput struct {
	Bytes     *Content // the output, or nil if there is none; only workers read it
	HasGap    bool     // some earlier output is missing
	MayRepeat bool     // a program printed after its last save, so that output may be repeated
}

// Blobs returns all blobs that r refers to: its layers and its output. r may be nil.
func (r *CheckpointResults) Blobs() []Content {
	switch {
	case r == nil:
		return nil
	case r.Output.Bytes == nil:
		return r.Layers
	}
	return append(slices.Clip(r.Layers), *r.Output.Bytes)
}

// WithoutOutput returns a copy of r without the saved output, which it marks as missing.
func (r CheckpointResults) WithoutOutput() *CheckpointResults {
	r.Output = SavedOutput{HasGap: true}
	return &r
}
