//go:build unix

package crossing

// knownFault is a fault of scagent that is not mended yet. The change that mends it moves its example to fixedScenarios.
type knownFault struct {
	fault    string
	example  scenario // must show it
	explains func(*world, finding) bool
}

var knownFaults = []knownFault{{
	fault:   "the retry of submit -on names its worker by id, so -reuse keeps its result under another key",
	example: scenario{Verb: submit, Watcher: followed, Course: retried, Options: []string{"-on n3 -force", "-reuse"}},
	explains: func(w *world, f finding) bool {
		return f.symptom == needlessRun && w.Verb == submit && w.hasAny("-on") && w.hasRetried()
	},
}}

func (w *world) knownFaultFor(f finding) string {
	for _, k := range knownFaults {
		if k.explains(w, f) {
			return k.fault
		}
	}
	return ""
}
