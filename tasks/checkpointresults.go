package tasks

import "slices"

// EarlierResultsMissingText is the Cause.Omission for CheckpointResults.LacksFiles. A master of release 5 keeps only the text.
const EarlierResultsMissingText = "it has continued from a checkpoint that lacks files or output of earlier attempts; logs -attempt prints their output"

// CheckpointResults has what the attempts behind a CheckpointCopy have made. It is constant.
type CheckpointResults struct {
	Work string // see Checkpoint; for a task with other work, the files are Outdated

	// Layers are trees with the output files. A later one replaces the files of earlier ones. Copies share layers, so a
	// file does not travel with each.
	Layers []Content

	LacksFiles bool     // files were Lost at some time, or an attempt has continued from a copy without results
	Unfinished []string // some output files that were being written, are newer than the state, or could not be read
	Remade     []string // some that several attempts have made

	Output SavedOutput

	// LayerFiles names the files that each of Layers gives, without directories. Release 6 has not recorded them.
	LayerFiles []FileNames `codec:",omitempty"`
	// Lost names the files that belong to the state, and that no layer gives. The task fails unless it makes them again.
	Lost FileNames `codec:",omitempty"`
	// Outdated names the files that were made with another command, other variables or other inputs.
	Outdated FileNames `codec:",omitempty"`
}

// FileNames is a list of output files whose size is bounded. It is constant.
type FileNames struct {
	Names []string // sorted
	More  bool     // there are further files, whose names are not known
}

// IsEmpty reports whether f stands for no file.
func (f FileNames) IsEmpty() bool { return len(f.Names) == 0 && !f.More }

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
