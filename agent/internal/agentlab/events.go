package agentlab

import (
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
)

// EventLog records the events that each agent of a cluster has received.
type EventLog struct {
	mu     sync.Mutex
	events [][]agent.Event // indexed by agent number, which starts at 1
	At     [][]time.Time
}

// Listen returns a setup that records in h every event matching pattern. It subscribes before each
// agent starts.
func Listen(h *EventLog, pattern string) agenttest.Setup {
	return func(i int, a *agent.Agent) {
		h.mu.Lock()
		defer h.mu.Unlock()
		for len(h.events) <= i {
			h.events, h.At = append(h.events, nil), append(h.At, nil)
		}
		if _, err := a.On(pattern, func(e agent.Event) {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.events[i], h.At[i] = append(h.events[i], e), append(h.At[i], time.Now())
		}); err != nil {
			panic(err)
		}
	}
}

func (h *EventLog) Of(i int) []agent.Event {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.events[i])
}

// EventNumbers decodes the data of each event as an integer.
func EventNumbers(t *testing.T, events []agent.Event) (ns []int) {
	t.Helper()
	for _, e := range events {
		var n int
		if err := e.Data.Decode(&n); err != nil {
			t.Fatal(err)
		}
		ns = append(ns, n)
	}
	return ns
}

func UpTo(n int) (ns []int) {
	for i := range n {
		ns = append(ns, i)
	}
	return ns
}

// AwaitLine waits until the file at path contains the given line.
func AwaitLine(t *testing.T, path, line string) {
	t.Helper()
	var text []byte
	for end := time.Now().Add(20 * time.Second); !slices.Contains(strings.Split(string(text), "\n"), line); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%s has %q, want the line %q", path, text, line)
		}
		text, _ = os.ReadFile(path)
	}
}
