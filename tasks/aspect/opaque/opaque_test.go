package opaque

import (
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestWorkerOfRelease6HoldsNoResultBesideOutputs(t *testing.T) {
	const holdOfRelease6 = "hold"

	if mode := HoldFor(&tasks.Task{}); mode != holdOfRelease6 {
		t.Errorf("the mode without outputs is %q, want %q", mode, holdOfRelease6)
	}
	if mode := HoldFor(&tasks.Task{Outputs: []string{"*.pt"}}); mode == holdOfRelease6 || !mode.Holds() {
		t.Errorf("the mode with outputs is %q, want one that holds only on later releases", mode)
	}
}
