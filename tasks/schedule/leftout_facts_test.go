package schedule

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/membership/facts"
)

// originalFacts are reported by every release that can share a pool with this one.
var originalFacts = []string{"os", "arch", "cpus", "memory", "hostname", "kernel"}

// A query about a fact that a worker is too old to report must say so, instead of silently leaving the worker out.
func TestEachFactIsKnownToOlderWorkersOrListed(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[facts.Facts]()) {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if !slices.Contains(originalFacts, name) && !slices.Contains(laterFacts, name) {
			t.Errorf("older workers lack facts.%s; add it to laterFacts, and make unreportedFact recognize those workers", name)
		}
	}
}
