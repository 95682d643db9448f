package tasks

import (
	"slices"

	"github.com/scagent/scagent/tasks/syntax/filename"
)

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
	LayerFiles []filename.List `codec:",omitempty"`
	// Lost lists the output files that belong to the checkpoint but are in no layer. The task fails
	// unless it creates them again.
	Lost filename.List `codec:",omitempty"`
	// Outdated lists the files that were created with a different command, variables or inputs.
	Outdated filename.List `codec:",omitempty"`
}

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
