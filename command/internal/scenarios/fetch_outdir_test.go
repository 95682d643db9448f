//go:build integration && unix

package scenarios

import (
	"path/filepath"
	"testing"
)

func TestFetchWritesOnlyBelowChosenDirectory(t *testing.T) {
	for _, flags := range []string{"", "-key k"} { // with a key, map attaches to a detached job
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			results := filepath.Join(p.dir, "results")
			want := func(dir, files string) {
				t.Helper()
				if got := filesBelow(dir); got != files {
					t.Errorf("with %q, %s has %q, want %q", flags, dir, got, files)
				}
			}

			p.run(0, "map -name first %s -out-dir %s -out r{} edit write,r{},first ::: 1", flags, results)
			want(results, "r1=first")

			p.run(0, "map -name second -out-dir %s -out r{} edit write,r{},second ::: 1", results)
			p.run(0, "fetch -out-dir old first")
			want(results, "r1=second")
			want(filepath.Join("old", results), "r1=first")

			p.run(0, "fetch -out-dir %s second", results)
			want(results, "r1=second")
		})
	}
}
