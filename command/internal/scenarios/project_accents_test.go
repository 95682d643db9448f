//go:build integration && unix

package scenarios

import (
	"os"
	"strings"
	"testing"
)

// A Mac has decomposed names on its disk, and its shell passes composed ones.
const (
	composed   = "caf\u00e9"
	decomposed = "cafe\u0301"
)

// noComposed is the flag that keeps the links of openAsOnMac out of the project.
const noComposed = "-exclude " + composed + "*"

// openAsOnMac makes the composed spelling of a name open the same file or directory as the
// decomposed one. Where the disk doesn't do that, it adds a link.
func (p *projectPool) openAsOnMac(name string) {
	typed := strings.ReplaceAll(name, decomposed, composed)
	if _, err := os.Lstat(typed); err == nil {
		return
	}

	if dir, isDir := strings.CutSuffix(name, "/"); isDir {
		p.must(os.Symlink(dir, strings.TrimSuffix(typed, "/")))
	} else {
		p.must(os.Link(name, typed))
	}
}

func TestWordKeepsSpellingIfDiskTellsAccentsApart(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(dir+"/"+decomposed, 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Lstat(dir + "/" + composed); err == nil {
		t.Skip("this disk treats both spellings as one name")
	}

	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write," + decomposed + ".csv write," + decomposed + "/a")
		p.line("submit -project -name failing edit fail")

		wantAsTyped := func(command string) {
			t.Helper()
			words := composed + ".csv " + composed + "/a"
			got := p.line("%s %s", command, words)
			if !strings.Contains(strings.Join(strings.Fields(got.stdout), " "), words) {
				t.Errorf("%s prints %+q and %q, want %+q", command, got.stdout, got.stderr, words)
			}
		}
		wantAsTyped("submit -project edit args")
		wantAsTyped("map -project -k edit args :::")
		wantAsTyped("retry -wait -project failing -- edit args")

		// Now the typed name exists, but it is a different file, which the project doesn't include.
		p.edit("write," + composed + ".csv")
		wantAsTyped("submit -project " + noComposed + " edit args")
	})
}

func TestArgumentsGetSpellingOfProjectFiles(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		p.edit("write," + decomposed + ".csv write," + decomposed + "/a")
		p.openAsOnMac(decomposed + ".csv")
		p.openAsOnMac(decomposed + "/")

		// In the commands and their output, C is the composed name and D the decomposed one.
		spell := strings.NewReplacer("C", composed, "D", decomposed, "-project", "-project "+noComposed).Replace
		for line, want := range map[string]string{
			"submit -project edit args C.csv ./C/ C/a":         "D.csv ./D/ D/a",
			"submit -project edit args D.csv C.txt --in=C.csv": "D.csv C.txt --in=C.csv",
			"submit -project edit args D.csv C.csv":            "D.csv C.csv", // as in a rename
			"submit edit args C.csv":                           "C.csv",
			"map -project -k edit args ::: C.csv C/a C.txt":    "D.csv D/a C.txt",
			"map -project edit args C/{} ::: a":                "D/a",
			"map -project edit args {2.}.txt ::: a ::: C.csv":  "D.txt",
		} {
			got := p.line("%s", spell(line))
			if printed := strings.Join(strings.Fields(got.stdout), " "); printed != spell(want) {
				t.Errorf("%s prints %+q and %q, want %+q", line, printed, got.stderr, spell(want))
			}

			wantNotes := 0
			if strings.Count(want, "D") > strings.Count(line, "D") {
				wantNotes = 1
			}
			if strings.Count(got.stderr, "encoded differently") != wantNotes {
				t.Errorf("%s says %q, want %d notes about the spelling", line, got.stderr, wantNotes)
			}
		}
	})
}

func TestOutputPatternFollowsSpellingOfArguments(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		name := "sub/" + decomposed + ".csv"
		p.edit("write," + name)
		p.openAsOnMac(name)
		t.Chdir("sub")

		p.run(0, "submit -project-root .. %s -out %s.csv edit write,%s.csv,new", noComposed, composed, decomposed)
		if content, err := os.ReadFile(decomposed + ".csv"); string(content) != "new" {
			t.Errorf("the file contains %q, %v; want the task's output", content, err)
		}
	})
}

func TestNewCommandOfRetryGetsSpellingOfProjectFiles(t *testing.T) {
	inProjectPool(t, func(t *testing.T, p *projectPool) {
		name := "sub/" + decomposed + ".csv"
		p.edit("write," + name)
		p.openAsOnMac(name)
		t.Chdir("sub")
		p.line("submit -project-root .. %s -name failing edit fail", noComposed)

		// The command runs in sub again, although retry is called from the top.
		t.Chdir(p.top)
		got := p.line("retry -wait -project failing -- edit args %s.csv", composed)
		if !strings.Contains(got.stdout, decomposed+".csv") {
			t.Errorf("the retry prints %+q and %q, want the name on the disk", got.stdout, got.stderr)
		}
	})
}
