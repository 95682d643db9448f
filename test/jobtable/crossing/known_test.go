//go:build integration && unix

package crossing

// knownFault is a fault of scagent that is not mended yet. The change that mends it moves its example to fixedScenarios.
type knownFault struct {
	fault    string
	example  scenario // must show it
	explains func(*world, finding) bool
}

var knownFaults []knownFault

func (w *world) knownFaultFor(f finding) string {
	for _, k := range knownFaults {
		if k.explains(w, f) {
			return k.fault
		}
	}
	return ""
}
