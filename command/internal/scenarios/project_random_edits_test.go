//go:build integration && linux

package scenarios

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// In this test, the user and the tasks write words that occur only once: <m1> is mine, and <t2> that of a task.

var myWord = regexp.MustCompile(`<m\d+>`)

var sharedNames = []string{"a", "b", "c", "d"}

// editingUser works in a project while jobs run.
type editingUser struct {
	*projectPool
	random *rand.Rand
	disk   *volatileDisk
	words  int
	open   []*os.File
}

func (u *editingUser) newWord(author string) string {
	u.words++
	return fmt.Sprintf("<%s%d>", author, u.words)
}

func (u *editingUser) oneOf(words ...string) string { return words[u.random.IntN(len(words))] }

// work writes, removes and opens some files.
func (u *editingUser) work() {
	u.edit("")
	for range u.random.IntN(4) {
		name := u.oneOf(sharedNames...)

		switch verb := u.oneOf("write", "write", "append", "rm", "open", "log"); verb {
		case "open", "log":
			flags := map[string]int{"open": os.O_RDWR, "log": forAppending}[verb]
			if f, err := os.OpenFile(name, flags, 0); err == nil {
				u.open = append(u.open, f)
			}
		default:
			applyStep(u.top, verb+","+name+","+u.newWord("m")) // the file may be missing
		}
	}

	u.edit("")
	u.disk.settle()
}

// myWordsBelow returns my words in some files and directories.
func myWordsBelow(paths ...string) map[string]bool {
	words := map[string]bool{}
	for _, top := range paths {
		filepath.WalkDir(top, func(path string, _ fs.DirEntry, _ error) error {
			text, _ := os.ReadFile(path) // a directory has none
			for _, word := range myWord.FindAllString(string(text), -1) {
				words[word] = true
			}
			return nil
		})
	}
	return words
}

// randomJob is a job with the words that it gets and writes.
type randomJob struct {
	flags, steps string
	sent         []string          // names
	results      map[string]string // a word, by name
}

func (u *editingUser) drawJob() (j randomJob) {
	isProject := u.random.IntN(2) == 0
	if isProject {
		j.flags = "-project"
	}
	j.results = map[string]string{}

	for _, name := range sharedNames {
		_, err := os.Lstat(name)
		isSent := err == nil && u.random.IntN(4) > 0

		verbs := []string{"write", ""}
		switch {
		case isSent && isProject:
			verbs = append(verbs, "append", "append", "rm")
		case isSent:
			verbs = append(verbs, "append", "append")
			j.flags += " -in " + name
		case isProject:
			j.flags += " -exclude " + name
		}
		if isSent {
			j.sent = append(j.sent, name)
		}

		verb := u.oneOf(verbs...)
		if verb == "" {
			continue
		}

		word := u.newWord("t")
		j.steps += fmt.Sprintf(" %s,%s,%s", verb, name, word)
		if verb != "rm" {
			j.results[name] = word
		}
		if !isProject {
			j.flags += " -out " + name
		}
	}
	return j
}

// receive attaches to the last job, at first with a kill or a power cut. The power also fails after the last command.
func (u *editingUser) receive() answer {
	for range u.random.IntN(3) {
		losesPower := u.random.IntN(2) == 0
		if losesPower {
			u.disk.failAfter(u.random.IntN(4))
		}

		u.runUntilStep(u.random.IntN(12), "attach last")
		if losesPower {
			u.disk.cutPower()
		}
	}

	got := u.line("attach last")
	u.disk.cutPower()
	return got
}

// writeToOpenFiles closes them, and returns the words for those that had a name when the results came.
func (u *editingUser) writeToOpenFiles(hadName map[*os.File]bool) (words []string) {
	for _, f := range u.open {
		word := u.newWord("m")
		f.Seek(0, io.SeekEnd)
		f.WriteString(word)
		f.Close()

		if hadName[f] {
			words = append(words, word)
		}
	}

	u.open = nil
	return words
}

func (u *editingUser) openFilesWithName() map[*os.File]bool {
	hasName := map[*os.File]bool{}
	for _, f := range u.open {
		info, err := f.Stat()
		hasName[f] = err == nil && info.Sys().(*syscall.Stat_t).Nlink > 0
	}
	return hasName
}

func (u *editingUser) runRound() {
	u.work()
	j := u.drawJob()
	seenByTask := myWordsBelow(j.sent...)

	u.meanwhile = u.work
	u.t.Logf("%s: edit%s, with %s", j.flags, j.steps, filesBelow(u.top))
	u.runDetached(j.flags, "pause"+j.steps)

	mine := myWordsBelow(sharedNames...)
	maps.DeleteFunc(mine, func(word string, _ bool) bool { return seenByTask[word] })
	hadName := u.openFilesWithName()
	u.t.Logf("before the results: %s", filesBelow(u.top))

	got := u.receive()
	u.t.Logf("attach = %+v, and leaves %s", got, filesBelow(u.top))
	if got.status == 0 {
		u.wantResults(j)
	}

	wanted := slices.AppendSeq(u.writeToOpenFiles(hadName), maps.Keys(mine))
	left := myWordsBelow(u.top, filepath.Join(os.Getenv("XDG_CACHE_HOME"), "scagent", "projects", "removed"))
	for _, word := range wanted {
		if !left[word] {
			u.t.Errorf("%s is lost", word)
		}
	}
}

// wantResults checks that each result is in its place, once. That for an open file which was not sent lies beside it.
func (u *editingUser) wantResults(j randomJob) {
	for name, word := range j.results {
		text, _ := os.ReadFile(name)
		isSetAside := !slices.Contains(j.sent, name) && strings.Contains(filesBelow(".scagent-conflicts"), word)

		if n := strings.Count(string(text), word); n != 1 && !isSetAside {
			u.t.Errorf("after a success, %s has %s %d times", name, word, n)
		}
	}
}

func TestNoEditIsLostWhileJobsRun(t *testing.T) {
	for seed := range *projectSeeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			inProjectPool(t, func(t *testing.T, p *projectPool) {
				u := &editingUser{projectPool: p, random: rand.New(rand.NewPCG(uint64(seed), 1)), disk: p.withVolatileDisk()}
				for round := 0; round < suite.Amount(4, 12) && !t.Failed(); round++ {
					u.runRound()
				}
			})
		})
	}
}
