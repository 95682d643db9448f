package shipped

import (
	"debug/buildinfo"
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Task.Ship names an architecture, but a program may need instructions that only its newer processors have. The Go runtime
// checks that before any code of the program runs, so the worker needs no table of processors.

// processorComplaint matches what the Go runtime prints when the processor lacks a feature that the
// binary needs, or after an illegal instruction.
var processorComplaint = text.MustCompile(`(?m)^(This program can only (be )?run on |runtime: this CPU has no |SIGILL: )`)

// lowestLevels maps each build setting that selects a processor level to the low level that the
// hint of wrongProcessor recommends.
var lowestLevels = map[string]string{"GOAMD64": "v1", "GOARM": "6", "GOARM64": "v8.0", "GO386": "softfloat"}

// needsNewerProcessor reports whether a process has ended at its start because the processor cannot execute it.
func needsNewerProcessor(c *children.Crash) bool {
	return !c.Ready && (c.Signal == "SIGILL" || processorComplaint.MatchString(c.Output))
}

// wrongProcessor returns the outcome of a call whose binary, at path, needs a newer processor than
// this worker has. The master then tries another worker.
func wrongProcessor(path string) tasks.Outcome {
	out := tasks.Outcome{
		Code:  tasks.NotExecutable,
		Exit:  126,
		Fault: tasks.FaultStart,
		Text:  "the program needs instructions that this worker's CPU doesn't support",
	}

	info, err := buildinfo.ReadFile(path)
	if err != nil {
		return out
	}

	for _, s := range info.Settings {
		lowest, isLevel := lowestLevels[s.Key]
		if isLevel && s.Value != lowest {
			out.Text += fmt.Sprintf("; hint: build it with %[1]s=%[3]s instead of %[1]s=%[2]s", s.Key, s.Value, lowest)
		}
	}
	return out
}
