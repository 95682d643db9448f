package tasks

import "slices"

// EarlierResultsMissingText is the Cause.Omission for CheckpointResults.LacksFiles. A master of release 5 keeps only the text.
const EarlierResultsMissingText = "it has continued from a checkpoint that lacks files or output of earlier attempts; logs -attempt prints their output"

// CheckpointResults has what the attempts behind a CheckpointCopy have made. It is constant.
type CheckpointResults struct {
	Work string // see Checkpoint; a task with other work gets no results

	// Layers are trees with the output files. A later one replaces the files of earlier ones. Copies share layers, so a
	// file does not travel with each.
	Layers []Content

	LacksFiles bool     // a disk had no room for them, or an attempt has continued from a copy without results
	Unfinished []string // some output files that were being written, are newer than the state, or could not be read
	Remade     []string // some that several attempts have made

	Output SavedOutput
}

// SavedOutput is standard output and standard error up to a CheckpointCopy.
type SavedOutput struct {
	Bytes     *Content // only workers read it; nil: none
	HasGap    bool     // earlier output is missing
	MayRepeat bool     // a program has printed after its last save
}

// Parts returns the blobs of r, which may be nil.
func (r *CheckpointResults) Parts() []Content {
	switch {
	case r == nil:
		return nil
	case r.Output.Bytes == nil:
		return r.Layers
	}
	return append(slices.Clip(r.Layers), *r.Output.Bytes)
}

// WithoutOutput returns a copy of r that has lost its output.
func (r CheckpointResults) WithoutOutput() *CheckpointResults {
	r.Output = SavedOutput{HasGap: true}
	return &r
}
