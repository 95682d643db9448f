package schedule

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/membership/facts"
	"github.com/scagent/scagent/tasks"
)

// originalFacts are reported by every release that can share a pool with this one.
var originalFacts = []string{"os", "arch", "cpus", "memory", "hostname", "kernel"}

// A query about a fact that a worker is too old to report must say so, instead of silently leaving the worker out.
func TestEachFactIsKnownToOlderWorkersOrListed(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[facts.Facts]()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if !slices.Contains(originalFacts, name) && laterFact(name) == nil {
			t.Errorf("older workers lack facts.%s; add it to laterFact", name)
		}
	}
}

func TestOlderWorkerWithGPUsIsTooOldForTheirFacts(t *testing.T) {
	workers := []struct {
		release uint8
		gpus    int64
		want    string
	}{{10, 1, "facts.gpu_memory"}, {10, 0, ""}, {11, 1, ""}}

	b := newTable(1, 1, 1)
	for i, w := range workers {
		info := b.workers[i].Info
		info.Release = w.release
		info.Facts = []byte(`{"os":"linux"}`)
		info.Resources = tasks.Resources{tasks.GPU: w.gpus}
		b.s.Update(b.workers[i], info)
	}

	task := b.queue("a", func(_ *Task, s *tasks.Submission) { s.Target.Where = "facts.gpu_memory >= 24e9" })
	for i, w := range workers {
		if got := task.Class.LeftOut(b.workers[i]).Needs; got != w.want {
			t.Errorf("release %d with %d GPUs is too old for %q, want %q", w.release, w.gpus, got, w.want)
		}
	}
}
