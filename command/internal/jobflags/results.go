package jobflags

import (
	"errors"
	"path"
	"slices"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/outputs"
)

// Results says which files of a task are kept.
type Results struct {
	Outputs  []string     // of -out and -out-always
	Temp     []string     // of -out-temp
	Patterns outputs.List // of these three flags; after SharedPart, those of the task
	OutDir   string

	checkpoint checkpointOptions
	outsideErr error // of a pattern that leaves the current directory
}

// ErrOutDirAlone is the error of a job with -out-dir and no outputs.
var ErrOutDirAlone = errors.New("-out-dir needs -out, which selects the files to download")

var outputFlags = [...]string{outputs.Plain: "out", outputs.Always: "out-always", outputs.Temp: "out-temp"}

// outputAdder returns the function that reads a value of the flag for a mode.
func (o *Results) outputAdder(mode outputs.Mode) func(string) error {
	return func(value string) error {
		glob := asPattern(value)
		o.Patterns = append(o.Patterns, outputs.Pattern{Glob: glob, Mode: mode})

		if mode == outputs.Temp {
			o.Temp = append(o.Temp, glob)
		} else {
			o.Outputs = append(o.Outputs, glob)
		}

		// A later flag may name a project in which the path lies.
		err := tasks.CheckRemotePath(value)
		if err != nil && !StaysInside(value) {
			o.outsideErr = cmdflag.InvalidValue("-"+outputFlags[mode], value, err)
			return nil
		}
		return err
	}
}

// asPattern returns the pattern for an output. A text that is no valid pattern, such as "Talk [-a].mp4", is a name.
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
	o.Patterns = outputs.Of(t) // with those of a task file
	t.PackOutputs = t.PackOutputs || len(o.Outputs) > 0
}
