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
