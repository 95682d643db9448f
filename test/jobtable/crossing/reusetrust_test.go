//go:build integration && unix

package crossing

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/test/harness/suite"
)

func (w *world) wantSummary(runs, summary, line string) {
	w.pool.t.Helper()
	if a := w.wantRuns(runs, "%s", line); !a.says(summary) {
		w.pool.t.Errorf("%s says %q, want %q", line, a.stderr, summary)
	}
}

func TestSummarySaysWhyTasksRan(t *testing.T) {
	for keepers, verb := range []string{"map", "map -detach"} {
		withUser(t, 3*keepers, func(t *testing.T, w *world) {
			w.cache = t.TempDir()

			const line = " -reuse -in {} convert {} x ::: a b c"
			must(tree{"a": file("1"), "b": file("1"), "c": file("1"), "d": file("1")}.write("."))
			w.wantSummary("a b c", "0 reused, 3 ran: 3 are new", verb+line)

			must(tree{"a": file("2"), "b": file("2")}.write("."))
			w.wantSummary("", "1 reused, 3 would run: 2 inputs changed, 1 is new", verb+" -dry-run"+line+" d")
			w.wantSummary("a b d", "1 reused, 3 ran: 2 inputs changed, 1 is new", verb+line+" d")

			must(os.Chmod("c", 0o700))
			w.wantSummary("c", "1 mode changed", verb+line)
			w.wantSummary("a b c", "3 are renewed", verb+" -renew"+line)

			w.typeLine("cache -clear -all")
			w.wantSummary("a b c", "3 had no stored result", verb+line)
			w.wantSummary("a b c", "3 have a changed -need", verb+" -need licence=1"+line)
		})
	}
}

func TestFailedRenewalLeavesNoResult(t *testing.T) {
	withUser(t, 0, func(t *testing.T, w *world) {
		w.wantRuns("a", "submit -reuse convert a x")

		w.ledger.unconvertible.Store("a")
		w.scagent("", "submit", "-renew", "convert", "a", "x")

		w.ledger.unconvertible.Store("")
		w.wantRuns("a", "submit -reuse convert a x")
	})
}

func TestResultThatLiesHereNeedsNoRoomAtAgent(t *testing.T) {
	for _, verb := range []string{"submit", "submit -detach"}[:suite.Amount(1, 2)] {
		for _, size := range []int{300 * kib, mib + 1} { // inside a tree, and apart
			withUser(t, 0, func(t *testing.T, w *world) {
				first := verb + " -reuse -name first -in a -out-dir made -out b convert a b"
				second := verb + " -reuse -after first -in first:b -out c convert b c"

				w.setRoom(200 * kib)
				must(file(strings.Repeat("x", size)).write("a"))
				w.wantRuns("a", "%s", first)

				for _, runs := range []string{"b", ""} {
					time.Sleep(11 * time.Minute) // uploads expire
					w.wantSummary("", "1 reused", first)
					w.wantRuns(runs, "%s", second)
				}
				if n := len(value(os.ReadFile("c"))); n != size {
					t.Errorf("the later job has made %d bytes, want %d", n, size)
				}

				must(file(strings.Repeat("y", size)).write("made/b"))
				w.wantSummary("a", "1 result didn't fit within -retain-bytes", first)

				w.typeLine("cache -clear")
				w.wantRuns("a", "%s", first)
			})
		}
	}
}

func TestRunThatReusesNamesFileThatDoesNotTravel(t *testing.T) {
	withUser(t, 0, func(t *testing.T, w *world) {
		shared := filepath.Join(t.TempDir(), "table")
		must(file("1").write(shared))
		must(tree{"a": file("1"), "data/own": file("1")}.write("."))
		must(os.Symlink(shared, "data/link"))

		for line, remedy := range map[string]string{
			"map -reuse convert {} x ::: " + shared:          "add -in {}:{/}",
			"map -reuse convert {} x ::: a":                  "add -in {},",
			"submit -reuse convert b x --from=" + shared:     "add -in " + shared,
			"submit -reuse -in data convert b x":             "add -links copy",
			"submit -reuse -in data -links copy convert b x": "",
			"map -reuse -in {} -out y convert {} y ::: a":    "",
			"submit -reuse -out z convert b z /dev/null":     "",
		} {
			w.typeLine("%s", line)
			if a := w.wantRuns("", "%s", line); a.says("results are reused even if it changes") != (remedy != "") || !strings.Contains(a.stderr, remedy) {
				t.Errorf("%s says %q, want %q", line, a.stderr, remedy)
			}
		}
	})
}

func TestLaterJobNeedsOnlyTheResultsThatItTakes(t *testing.T) {
	withUser(t, 0, func(t *testing.T, w *world) {
		w.setRoom(200 * kib)
		for _, name := range []string{"a", "b"} {
			must(file(strings.Repeat(name, mib+1)).write(name))
		}
		w.typeLine("map -reuse -name first -in {} -out {}.out convert {} {}.out ::: a b")

		time.Sleep(11 * time.Minute)
		w.typeLine("cache -clear")
		must(os.Remove("a.out"))

		w.wantRuns("b.out", "submit -after first -in first:b.out convert b.out x")
		if a := w.scagent("", strings.Fields("submit -after first -in first:a.out convert a.out x")...); a.status == 0 || !a.says(`no longer has "a.out"`) {
			t.Errorf("the job that takes the missing file %s: %s", a.ending(), a.stderr)
		}
	})
}

func TestSmallResultsThatLieHereNeedNoRoomAtAgent(t *testing.T) {
	withUser(t, 0, func(t *testing.T, w *world) {
		const line = "map -reuse -in a -out {}.out -array 1-20 convert a {}.out"

		w.setRoom(200 * kib)
		must(file(strings.Repeat("x", 25*kib)).write("a"))
		w.typeLine(line)
		w.wantRuns("", line)
	})
}

func TestFollowedRenewalRemovesResultOfKeepers(t *testing.T) {
	withUser(t, 1, func(t *testing.T, w *world) {
		for _, flags := range []string{"-reuse -detach", "-renew", "-reuse -detach"} {
			w.wantRuns("a", "submit %s convert a x", flags)
		}
	})
}
