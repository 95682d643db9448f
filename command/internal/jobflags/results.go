package jobflags

import (
	"errors"
	"path"
	"slices"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
)

// Results says which files of a task are kept.
type Results struct {
	Outputs  []string     // of -out and -out-always
	Temp     []string     // of -out-temp
	Patterns outputs.List // of all three flags; SharedPart replaces them with the task's
	OutDir   string

	checkpoint checkpointOptions
	outsideErr error // an output is outside the current directory, which needs a project
}

// ErrOutDirAlone is returned if -out-dir is given for a job that has no outputs.
var ErrOutDirAlone = errors.New("-out-dir needs -out, which selects the files to download")

var outputFlags = [...]string{outputs.Plain: "out", outputs.Always: "out-always", outputs.Temp: "out-temp"}

// outputAdder returns the function that parses a value of -out, -out-always or -out-temp, depending
// on mode.
func (o *Results) outputAdder(mode outputs.Mode) func(string) error {
	return func(value string) error {
		glob := asPattern(value)
		o.Patterns = append(o.Patterns, outputs.Pattern{Glob: glob, Mode: mode})

		if mode == outputs.Temp {
			o.Temp = append(o.Temp, glob)
		} else {
			o.Outputs = append(o.Outputs, glob)
		}

		// Postpone the error, because a later flag may select a project that contains the path.
		err := tasks.CheckRemotePath(value)
		if err != nil && !StaysInside(value) {
			o.outsideErr = cmdflag.InvalidValue("-"+outputFlags[mode], value, err)
			return nil
		}
		return err
	}
}

// asPattern returns the glob for an output. If the value isn't a valid glob, as is the case for
// "Talk [-a].mp4", it is escaped so that it matches literally.
func asPattern(output string) string {
	if _, err := path.Match(output, ""); err != nil {
		return PatternQuoter.Replace(output)
	}
	return output
}

// setOutputs adds the patterns of the flags to the task. -out-always overrides an -out with the same pattern.
func (o *Results) setOutputs(t *tasks.Task) {
	always := o.Patterns.Globs(outputs.Always)
	slices.Sort(always)
	isOverridden := func(p outputs.Pattern) bool {
		_, isAlways := slices.BinarySearch(always, p.Glob)
		return isAlways && p.Mode == outputs.Plain
	}

	outputs.Add(t, slices.DeleteFunc(o.Patterns, isOverridden))
	o.Patterns = outputs.Of(t) // includes any patterns from a -task file
	t.PackOutputs = t.PackOutputs || len(o.Outputs) > 0
}
