//go:build unix

package crossing

import (
	"strings"
)

// knownFault is a fault of scagent that is not mended yet. The change that mends it moves its example to fixedScenarios.
type knownFault struct {
	fault    string
	example  scenario // must show it
	explains func(*world, finding) bool
}

var knownFaults = []knownFault{
	{
		fault: "a follower that returns to an earlier attempt gets only the stored parts of its output",
		example: scenario{Verb: mapList, Watcher: followed, Course: after, Keepers: 1, Options: []string{"-json-stream", "-checkpoint state"},
			StdoutBytes: 2 * mib, Disturbance: shortOutage, Moment: slowRunTime + linkDelay/2, SecondStage: true},
		explains: func(w *world, f finding) bool {
			followsStoredHead := f.symptom == missingOutput && f.from > 64*kib-lineBytes && f.from <= 64*kib && f.size > mib
			hadRival := w.ledger.has(func(s start) bool { return s.task == f.task && s.err != nil })
			return followsStoredHead && hadRival && w.suffered(outages...) && f.command.says("cut out of the middle")
		},
	},
	{
		fault: "a task that continues from a checkpoint loses its earlier files",
		example: scenario{Verb: submit, Watcher: followed, Course: once, Options: []string{"-checkpoint state"},
			ResultBytes: 300, Disturbance: movedTask, Moment: midway},
		explains: func(w *world, f finding) bool {
			return f.symptom == wrongFile && f.got == entry{} && w.isFrameBeforeCheckpoint(f.path)
		},
	},
	{
		fault: "a task that continues from a checkpoint loses or repeats its earlier output",
		example: scenario{Verb: mapList, Watcher: followed, Course: once, Options: []string{"-checkpoint state"},
			StdoutBytes: 300, Disturbance: movedTask, Moment: midway},
		explains: (*world).isJumpToCheckpoint,
	},
	{
		fault:   "temporary files lose their empty directories",
		example: scenario{Verb: submit, Watcher: followed, Course: afterTemp},
		explains: func(w *world, f finding) bool {
			if f.symptom == wrongInput {
				return f.path == "frames0/empty" && w.Course == afterTemp
			}
			return w.leavesFrames && strings.HasSuffix(f.path, "/empty") && f.got == entry{}
		},
	},
}

func (w *world) knownFaultFor(f finding) string {
	for _, k := range knownFaults {
		if k.explains(w, f) {
			return k.fault
		}
	}
	return ""
}

func (w *world) isFrameBeforeCheckpoint(path string) bool {
	for _, task := range w.want.tasks {
		for step := 1; w.ledger.resumedAfter(task, step); step++ {
			if strings.HasSuffix(path, frameName(task, step)) {
				return true
			}
		}
	}
	return false
}
