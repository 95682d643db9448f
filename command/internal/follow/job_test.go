package follow

import (
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestOnlyLargeOutputGetsBallast(t *testing.T) {
	j := &Job{Out: NewStreams(&cmdtest.NewConsole("").Env)}
	e := api.StreamEvent{Type: api.StreamOutput, Stream: Stdout, DataBase64: make([]byte, 1<<20)}

	for mib := 1; mib <= 20; mib++ {
		j.Step(t.Context(), &e)
		if hasBallast := j.ballast != nil; hasBallast != (mib > 16) {
			t.Errorf("after %d MiB, the job has a ballast: %t", mib, hasBallast)
		}
	}
}
