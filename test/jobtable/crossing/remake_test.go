//go:build integration && unix

package crossing

import (
	"os"
	"strings"
	"testing"
)

func TestFailedRemakeFailsOnlyTheTasksThatNeedItsFile(t *testing.T) {
	for _, keepers := range []int{0, 3} {
		withUser(t, keepers, func(t *testing.T, w *world) {
			contentOf := func(name string) string { return strings.Repeat(name, 100*kib) }
			for _, name := range []string{"a", "b", "c"} {
				must(file(strings.ToUpper(contentOf(name))).write(name))
			}

			w.pool.setAvailable("n3", false)
			w.typeLine("map -detach -name first -in {} -out-temp {}.tmp convert {} {}.tmp ::: a b c")
			w.pool.setAvailable("n3", true)
			w.pool.kill("n2")
			w.ledger.unconvertible.Store("b")

			a := w.scagent("", strings.Fields("map -after first -in first:{}.tmp -out {}.out convert {}.tmp {}.out ::: a b c")...)
			if a.status != 1 || !strings.Contains(a.stderr, "failed to recreate them") {
				t.Fatalf("want one failure, but map %s: %s", a.ending(), a.stderr)
			}

			for _, name := range []string{"a", "c"} {
				if got := value(os.ReadFile(name + ".out")); string(got) != contentOf(name) {
					t.Errorf("%s.out has wrong bytes", name)
				}
			}
		})
	}
}
