//go:build integration

package scenarios

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// edit writes files a minute from now, by the clock of the bubble.
func (p *savingPool) edit(names string) {
	time.Sleep(time.Minute)
	for name := range strings.FieldsSeq(names) {
		p.must(os.MkdirAll(filepath.Dir(name), 0o755))
		p.must(os.WriteFile(name, []byte("text"), 0o644))
		p.must(os.Chtimes(name, time.Now(), time.Now()))
	}
	time.Sleep(time.Minute)
}

// succeed lets the next n programs write the results, and end with 0.
func (p *savingPool) succeed(n int, results ...string) {
	for range n {
		r := <-p.started
		time.Sleep(time.Second)

		for _, name := range results {
			r.write(name, "result")
			os.Chtimes(filepath.Join(r.dir, name), time.Now(), time.Now()) // write has reported an error
		}
		r.exit <- 0
	}
}

// namedAsChanged returns the files in the message of -resume, or any other output as it is.
func namedAsChanged(said string) string {
	said = strings.TrimPrefix(said, "scagent: warning: -joblog log: skipped inputs whose files have changed since they ran: ")
	files, _, _ := strings.Cut(said, "\nscagent: hint: to run what has changed, use -reuse instead of -resume")
	return filepath.ToSlash(files)
}

func TestResumeNamesChangedFiles(t *testing.T) {
	for _, c := range []struct{ name, line, edited, want string }{
		{"own file", "-resume -in {} x", "b", "b"},
		{"own pattern", "-resume -in {}* x", "a2", "a2"},
		{"own standard input", "-resume-failed -stdin {} x", "a", "a"},
		{"shared and own", "-resume -in script -in {} x", "script a", "script (for all inputs), a"},
		{"shared standard input", "-resume -stdin script x", "script", "script (for all inputs)"},
		{"script", "-resume -dry-run -file script", "script", "script (for all inputs)"},
		{"directory", "-resume -in . -exclude tmp x", "lib/f tmp/f", "lib/f (for all inputs)"},
		{"many", "-resume -in . x", "1 2 3 4 5 6 7", "1, 2, 3, 4, 5 and 2 more (for all inputs)"},
		{"not sent", "-resume -in {} x", "script", ""},
		{"quiet", "-resume -q -in {} x", "a", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
				p.edit("a b script")
				go p.succeed(2)
				p.run(0, "map -joblog log x ::: a b")

				p.edit(c.edited)
				p.must(os.Chtimes("log", time.Now(), time.Now()))

				said, _, _ := strings.Cut(p.run(0, "map -joblog log %s {} ::: b a", c.line), "\n")
				if got := namedAsChanged(said); got != c.want {
					t.Errorf("map %s names %q, want %q", c.line, got, c.want)
				}
			})
		})
	}
}

func TestResumeComparesEachInputWithItsOwnTask(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		const line = "map -joblog log -resume -in {} x ::: %s"
		go p.succeed(2)

		p.edit("a")
		p.run(0, line, "a")
		p.edit("a b")

		for range 2 {
			if got := namedAsChanged(p.run(0, line, "b a")); got != "a" {
				t.Errorf("map names %q, want a", got)
			}
		}
	})
}

func TestResumeNamesFileEditedWhileItsTaskRan(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		const line = "map -joblog log -resume -in {} -out {}.out x ::: a"
		p.edit("a")

		go func() {
			p.edit("a")
			p.succeed(1, "a.out")
		}()
		p.run(0, line)

		if got := namedAsChanged(p.run(0, line)); got != "a" {
			t.Errorf("map names %q, want a", got)
		}
	})
}

func TestResumeDoesNotNameResults(t *testing.T) {
	for _, flags := range []string{"-in {} -out {}", "-in . -out r"} {
		inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
			p.edit("a")
			go p.succeed(1, "a", "r")

			for range 2 {
				if said := p.run(0, "map -joblog log -resume %s x ::: a", flags); strings.Contains(said, "-joblog") {
					t.Errorf("map %s says %q, want nothing about the joblog", flags, said)
				}
			}
		})
	}
}

func TestResumeNamesChangedFilesOfProjectThatItsLineNames(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		const line = "map -project -joblog log -resume x script {} ::: a b"
		p.edit("a b script notes")
		go p.succeed(2)
		p.run(0, line)

		p.edit("b script notes")
		if got, want := namedAsChanged(p.run(0, line)), "b, script\nscagent: hint: to run them again"; !strings.HasPrefix(got, want) {
			t.Errorf("map says %q, want %q", got, want)
		}
	})
}
