//go:build integration

package scenarios

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/tasks"
)

// onTerminal runs a command as a user at a terminal, who has a cache directory. It returns standard error.
func (p *projectPool) onTerminal(line string) string {
	return p.runOn(line, func(e *command.Env) {
		e.ErrTerminal = true
		e.Getenv = os.Getenv
	})
}

// notesOf runs commands on a terminal, and returns the lines that scagent itself has said, except for the closing lines of jobs.
func (p *projectPool) notesOf(lines ...string) (notes []string) {
	for _, line := range lines {
		for said := range strings.Lines(p.onTerminal(line)) {
			if strings.Contains(said, "scagent: ") && !strings.HasPrefix(said, "scagent: finished on ") {
				notes = append(notes, said)
			}
		}
	}
	return notes
}

func TestOrdinaryDayIsQuiet(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write,built-here")
		p.onTerminal("members") // warns if the pool is open

		notes := p.notesOf(
			"submit -on n2 -project edit write,a",
			"submit -on n2 -project edit append,a",
			"map -on n2 -project edit ::: write,b write,c",
			"submit -on n2 -project edit rm,a rm,built-here",
			"submit -detach -on n2 -project edit write,d",
			"attach last",
		)

		// Simulated workers cannot mount. The note about that has a reason and a hint.
		if len(notes) != 3 || !strings.Contains(notes[0], "different path") || !strings.Contains(notes[2], "use relative paths") {
			t.Errorf("the day has the notes %q, want only one about the path", notes)
		}
		p.wantFiles("b= c= d=")
	})
}

func TestOtherPathIsReportedOncePerProjectAndWorker(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		want := func(line string, isReported bool) {
			t.Helper()
			if said := p.onTerminal(line); strings.Contains(said, "different path") != isReported {
				t.Errorf("%s prints %q; want the note: %t", line, said, isReported)
			}
		}

		want("submit -q -project -on n2 edit", false)
		want("submit -project -on n2 edit", true)
		want("submit -project -on n2 edit", false)
		want("map -project -on n2 edit ::: list", false)
		want("map -project -on n3 edit ::: list", true)
		p.says(0, "status last", "different path")

		p.edit("write,other/file")
		t.Chdir(filepath.Join(p.top, "other"))
		want("map -project -on n2 edit ::: list", true)
	})
}

func TestStoredPathIsReportedEveryTime(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.success.Cause = &tasks.Cause{NoProjectPath: `no mounts; "build/cache" contains the path /p, which this worker cannot protect: so on`}

		for _, flags := range []string{"", "", "-q"} {
			if said := p.onTerminal("submit " + flags + " edit"); !strings.Contains(said, `"build/cache" contains`) {
				t.Errorf("submit %s prints %q, want the warning", flags, said)
			}
		}
	})
}

func TestHostThatMustStayOnIsReportedOnce(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		notes := p.notesOf("submit -detach -at +1h edit", "submit -detach -at +1h edit")
		if len(notes) != 2 || !strings.Contains(notes[0], "must stay on") || !strings.Contains(notes[1], "scagent help keep") {
			t.Errorf("two delayed jobs have the notes %q, want one about the host, with its hint", notes)
		}
		time.Sleep(2 * time.Hour)
	})
}

func TestAttachReportsEachConflictOnce(t *testing.T) {
	for _, flags := range []string{"", "-q"} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			p.run(0, "map -q -detach -project edit ::: write,same,1 write,same,2 write,same,3")

			said := p.run(125, "attach %s last", flags)
			if got := strings.Count(said, ".scagent-conflicts"); got != 2 {
				t.Errorf("attach %s reports %d conflicts, want 2:\n%s", flags, got, said)
			}
		})
	}
}

func TestTerminalsGetPlainWordsAndScriptsTheReleasedOnes(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.run(0, "submit edit")

		for _, c := range []struct{ line, inPipe, onTerminal string }{
			{"status last", "\nRun: ", "\nJob: "},
			{"info", "\nCounter ", "\nLimit "},
		} {
			var shown strings.Builder
			p.runOn(c.line, func(e *command.Env) {
				e.Terminal = true
				e.Stdout = &shown
			})

			if got := "\n" + shown.String(); !strings.Contains(got, c.onTerminal) || strings.Contains(got, c.inPipe) {
				t.Errorf("%s on a terminal prints\n%s\nwant %q and not %q", c.line, got, c.onTerminal, c.inPipe)
			}
			p.says(0, c.line, c.inPipe)
		}
	})
}

func TestConflictTakesThePlaceOfTheClosingLine(t *testing.T) {
	for _, line := range []string{"submit -project edit write,a,its pause", "map -project edit write,a,{} pause ::: its"} {
		inProjectPool(t, func(t *testing.T, p *projectPool) {
			p.edit("write,a,0")
			p.meanwhile = func() { p.edit("write,a,mine") }

			if said := p.onTerminal(line); !strings.Contains(said, "the local version was kept") || strings.Contains(said, "finished on") {
				t.Errorf("%s says %q, want the conflict and no closing line", line, said)
			}
		})
	}
}

func TestClosingLineIncludesTheDownload(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		inplace.AfterStep = sync.OnceFunc(func() { time.Sleep(5 * time.Second) })

		if said := p.onTerminal("submit -on n2 -project edit sleep,1s write,a"); !strings.Contains(said, "on n2 in 6.0s") {
			t.Errorf("submit says %q, want the 6 s that it took", said)
		}
	})
}

func TestHintOfWaitIsNotRepeatedByItsError(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		said := p.onTerminal("submit -on n9 -wait-workers 20s edit")
		if !strings.Contains(said, "waiting: ") || !strings.Contains(said, "error:") || strings.Count(said, "the workers are") != 1 {
			t.Errorf("submit says %q, want the wait, the error, and the workers once", said)
		}
	})
}
