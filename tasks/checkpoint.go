package tasks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"time"
	"unicode/utf8"
)

// The intervals of a Checkpoint.
const (
	DefaultCheckpointEvery = 5 * time.Minute
	MinCheckpointEvery     = 100 * time.Millisecond
)

// MaxCheckpointPaths is the highest number of paths in a Checkpoint.
const MaxCheckpointPaths = 100

// Checkpoint names the files in which a task keeps its progress. The worker copies them to the master at intervals, and
// when an attempt is stopped or fails. Each later attempt finds the last whole copy in its work directory. Commands,
// files and repositories can have a checkpoint.
type Checkpoint struct {
	// Paths are files or directories: slash-separated, relative, and inside the work directory. They are saved together.
	Paths []string
	// Every is the time between two copies. 0: DefaultCheckpointEvery.
	Every time.Duration

	// From has the copies from which an attempt can continue, the best one first. The master sets it.
	From []CheckpointCopy

	// Work is a digest of the command and the inputs. The master sets it if it keeps CheckpointResults.
	Work string
}

// CheckpointCopy is a saved state of a task.
type CheckpointCopy struct {
	Content               // a blob with the files, see package tasks/tree
	Ran     time.Duration // the running time behind it, of all attempts that have led to it

	// Results is nil if it is unknown what the task had made, as for a copy of release 5.
	Results *CheckpointResults `codec:",omitempty" json:"-"`
}

// SavedCheckpoint describes the checkpoint that a master has for a task.
type SavedCheckpoint struct {
	CheckpointCopy // zero if no copy was saved yet

	SavedAt time.Time // by the master's clock
	Attempt uint32    // that has saved it
	Worker  string    // name of the worker of that attempt
	// Place is the directory for its files on the submitter's host, as Origin.Places has it.
	Place string

	// Problem says why the latest state of the task is not saved. It is empty if no such reason is known.
	Problem string
}

// CheckpointSaver receives the copies of an attempt's checkpoint from its runner. The methods are for one goroutine at a time.
type CheckpointSaver interface {
	// Save reads a tree of about size bytes, which has the running time ran behind it. It returns when the worker
	// has the copy, which then travels to the master. After an error of r, it keeps nothing. last says that the
	// program has ended; such a copy travels only if the attempt does not succeed.
	Save(ctx context.Context, r io.Reader, size int64, ran time.Duration, last bool) error
	// Report tells the master why the files are not saved.
	Report(problem string)
}

// checkCheckpoint checks Checkpoint, and the fields that it excludes.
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

// CheckCheckpointPath returns an error if name cannot be one of Checkpoint.Paths.
func CheckCheckpointPath(name string) error {
	switch {
	case name != "" && path.Clean(name) == ".":
		return errors.New("the work directory itself can't be a checkpoint; hint: name a file or directory inside it")
	case !utf8.ValidString(name):
		return fmt.Errorf("the file name %.200q is not UTF-8", name)
	}
	return CheckRemoteName(name)
}

// CheckpointPlace is the key of Origin.Places for the files of the checkpoint. No file has this name.
const CheckpointPlace = "/"
