package agenttest_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
)

func TestOptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen := 0
		agenttest.New(t, 1, func(_ int, cfg *agent.Config) { cfg.Slots = 5 },
			agenttest.Setup(func(_ int, a *agent.Agent) { seen++ }), func(_ int, a *agent.Agent) { seen++ })
		if seen != 2 {
			t.Errorf("%d of 2 setups were called", seen)
		}
	})
}

// failing records the message of Fatalf instead of failing the test.
type failing struct {
	testing.TB
	text string
}

func (f *failing) Helper()        {}
func (f *failing) Cleanup(func()) {}
func (f *failing) Fatalf(format string, a ...any) {
	f.text = fmt.Sprintf(format, a...)
	runtime.Goexit()
}

func TestUnknownOptionFailsTheTest(t *testing.T) {
	f := &failing{TB: t}
	done := make(chan struct{})
	go func() {
		defer close(done)
		agenttest.New(f, 1, func(cfg *agent.Config) { cfg.Slots = 5 })
	}()
	<-done
	if !strings.Contains(f.text, "func(*agent.Config): expected an agenttest.Option") {
		t.Errorf("the test failed with %q", f.text)
	}
}
