package jobflags

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/tasks"
)

// checkpointOptions are the values of -checkpoint and -checkpoint-every.
type checkpointOptions struct {
	paths []string
	every time.Duration
}

func (o *Results) checkpointFlags(f *cmdflag.Set) {
	o.checkpoint.every = tasks.DefaultCheckpointEvery
	f.Add(cmdflag.FuncValue(o.addCheckpoint), "checkpoint", "save `PATH`, a file or directory in the work directory, while the task runs, and when the task is stopped or fails. Later attempts start with the saved copy. The task should write PATH under another name and then rename it (repeatable)")
	f.Duration(&o.checkpoint.every, "checkpoint-every", "save the -checkpoint every `DURATION`, if it has changed")
}

// HasCheckpoint reports whether -checkpoint was given.
func (o *Results) HasCheckpoint() bool { return len(o.checkpoint.paths) > 0 }

func (o *Results) addCheckpoint(name string) error {
	if strings.ContainsAny(name, "*?") {
		return errors.New("expected a file or directory, not a pattern; hint: have the task write its files into one directory")
	}

	name = filepath.ToSlash(name)
	o.checkpoint.paths = append(o.checkpoint.paths, name)
	return tasks.CheckCheckpointPath(name)
}

// checkCheckpoint validates -checkpoint and -checkpoint-every, and rejects flags that conflict with
// them.
func (o *Job) checkCheckpoint() error {
	if o.checkpoint.every < tasks.MinCheckpointEvery && o.Flags.IsSet("checkpoint-every") {
		return fmt.Errorf("invalid -checkpoint-every %v: expected at least %v", o.checkpoint.every, tasks.MinCheckpointEvery)
	}

	if !o.Flags.IsSet("checkpoint") {
		if o.Flags.IsSet("checkpoint-every") && !o.hasTaskFile() {
			return errors.New("-checkpoint-every needs -checkpoint, which names the files to save")
		}
		return nil
	}

	if given := o.Flags.Given("js", "func"); len(given) > 0 {
		return fmt.Errorf("-checkpoint can't be used with %s, because the function has no work directory", given[0])
	}
	if o.Flags.IsSet("dir") {
		return errors.New("-checkpoint can't be used with -dir, because checkpoints are saved from the work directory")
	}
	return nil
}

// setCheckpoint applies the checkpoint flags to t, on top of any checkpoint from a -task file.
// Paths that differ for each input are added later by map.
func (o *Job) setCheckpoint(t *tasks.Task) {
	if len(o.Flags.Given("checkpoint", "checkpoint-every")) == 0 {
		return
	}

	c := *cmp.Or(t.Checkpoint, &tasks.Checkpoint{})
	c.Paths = slices.Concat(c.Paths, o.checkpoint.paths)
	if o.Flags.IsSet("checkpoint-every") {
		c.Every = o.checkpoint.every
	}
	t.Checkpoint = &c
}
