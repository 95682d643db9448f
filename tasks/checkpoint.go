package tasks

import (
	"errors"
	"fmt"
	"path"
	"time"
	"unicode/utf8"
)

// The default and the minimum of Checkpoint.Every.
const (
	DefaultCheckpointEvery = 5 * time.Minute
	MinCheckpointEvery     = 100 * time.Millisecond
)

// MaxCheckpointPaths is the maximum length of Checkpoint.Paths.
const MaxCheckpointPaths = 100

// Checkpoint lists the files in which a task saves its progress, so that a later attempt can
// resume. The worker copies them to the master at intervals, and when an attempt is stopped or
// fails. Each later attempt starts with the last complete copy in its work directory. Only tasks of
// the kinds Command, File and Git can have a checkpoint.
type Checkpoint struct {
	// Paths lists the files or directories, as slash-separated relative paths inside the work
	// directory. They are saved together.
	Paths []string
	// Every is the time between two copies, at least MinCheckpointEvery. Default:
	// DefaultCheckpointEvery (5 minutes).
	Every time.Duration

	// From is set only by scagent, and must be empty in a submission. It lists the saved copies
	// from which an attempt can resume, best first.
	From []CheckpointCopy

	// Work is set only by scagent, and must be empty in a submission. It is a digest of the command
	// and the inputs, by which a worker tells whether saved CheckpointResults are outdated.
	Work string
}

// CheckpointCopy is created only by scagent. It is one saved copy of a task's checkpoint files.
type CheckpointCopy struct {
	Content               // a blob with the files, in the format of package tasks/tree
	Ran     time.Duration // the total running time of the attempts that led to this copy

	// Results holds the output that the task had produced by then. It is nil if that is unknown, as
	// for copies that were saved without it.
	Results *CheckpointResults `codec:",omitempty" json:"-"`
}

// SavedCheckpoint describes the checkpoint that the master has stored for a task; see
// Result.Checkpoint.
type SavedCheckpoint struct {
	CheckpointCopy // zero if no copy was saved yet

	SavedAt time.Time // by the master's clock
	Attempt uint32    // the number of the attempt that saved it
	Worker  string    // the name of that attempt's worker
	// Place is the directory on the submitter's host to download its files to, from Origin.Places.
	Place string

	// Problem says why the task's latest state couldn't be saved. It is empty if no problem is
	// known.
	Problem string
}

// checkCheckpoint validates t.Checkpoint, and rejects fields that can't be combined with it.
func (t *Task) checkCheckpoint() error {
	c := t.Checkpoint
	switch {
	case c == nil:
		return nil
	case t.Kind.ReturnsValue():
		return bad("a %s task can't have a checkpoint (only command, file and git tasks can)", t.Kind)
	case t.Dir != "":
		return bad("a task with a checkpoint can't have dir, because it must run in its work directory")
	case len(c.Paths) == 0 || len(c.Paths) > MaxCheckpointPaths:
		return bad("checkpoint has %d paths, expected 1 to %d files or directories", len(c.Paths), MaxCheckpointPaths)
	case c.Every != 0 && c.Every < MinCheckpointEvery:
		return bad("the checkpoint interval is %v, expected at least %v", c.Every, MinCheckpointEvery)
	}

	for i, name := range c.Paths {
		if err := CheckCheckpointPath(name); err != nil {
			return bad("checkpoint[%d]: %v", i, err)
		}
	}
	for i := range c.From {
		if err := c.From[i].validate(); err != nil {
			return bad("the saved checkpoint %v", err)
		}
	}
	return nil
}

// CheckCheckpointPath returns an error if name is not valid in Checkpoint.Paths. It must be a UTF-8
// path inside the work directory, and not that directory itself.
func CheckCheckpointPath(name string) error {
	switch {
	case name != "" && path.Clean(name) == ".":
		return errors.New("the work directory itself can't be a checkpoint; hint: name a file or directory inside it")
	case !utf8.ValidString(name):
		return fmt.Errorf("the file name %.200q is not UTF-8", name)
	}
	return CheckRemoteName(name)
}
