//go:build integration && unix

package scenarios

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

// argumentsAndFiles describes what a program sees.
func argumentsAndFiles(_ context.Context, _ *execution.Attempt, spec *process.Spec) string {
	seen := fmt.Sprintf("%q", spec.Argv)

	dir := os.DirFS(spec.Dir)
	fs.WalkDir(dir, ".", func(name string, _ fs.DirEntry, _ error) error {
		if content, err := fs.ReadFile(dir, name); err == nil {
			seen += fmt.Sprintf(" %s=%s", name, strings.TrimPrefix(string(content), "#!/bin/sh "))
		}
		return nil
	})
	return seen
}

// withFileRecorders runs a test with and without keepers. Its recorder describes tasks by argumentsAndFiles.
func withFileRecorders(t *testing.T, test func(*testing.T, *recorder)) {
	for name, keepers := range map[string][]string{"here": nil, "keepers": {"n4"}} {
		t.Run(name, func(t *testing.T) {
			suite.ThoroughUnless(t, keepers == nil)
			withRecorder(t, keepers, func(t *testing.T, r *recorder) {
				r.describe = argumentsAndFiles
				test(t, r)
			})
		})
	}
}

// tasksOf runs a command, and describes its tasks. There must be some.
func (r *recorder) tasksOf(line string) []string {
	r.t.Helper()

	r.runWords(line)
	_, ran := r.take()
	if len(ran) == 0 {
		r.t.Errorf("%s has run no task", line)
	}
	return ran
}

// checkRetry edits all files between a job and its retry, and compares the retry with a new job.
func (r *recorder) checkRetry(job, retry, newJob string) {
	r.t.Helper()

	r.writeProject("old ")
	r.runWords(job)
	r.take()
	r.writeProject("new ")

	if got, want := r.tasksOf(retry), r.tasksOf(newJob); !slices.Equal(got, want) {
		r.t.Errorf("%s; %s\nruns %v\nwant %v", job, retry, got, want)
	}
}

func TestRetryReadsItsLineAsMapDoes(t *testing.T) {
	suite.Thorough(t)
	spellings := map[string]*strings.Replacer{
		"":      strings.NewReplacer(),
		"-I @":  strings.NewReplacer("{}", "@"),
		"-I []": strings.NewReplacer("{", "[", "}", "]"),
	}
	shapes := []string{"", "-N 2", "-header", "-relative -setup prepare"}
	files := []string{"-in {}", "-in {}.txt -in lib", "-in {}/*.txt", "-in {}.txt:in/{}"}
	commands := []string{"work", "work in={} {#} x{7}", "work {}.txt"}

	withFileRecorders(t, func(t *testing.T, r *recorder) {
		for flag, spelling := range spellings {
			for _, shape := range shapes {
				for _, in := range files {
					for _, command := range commands {
						if shape == "-N 2" && strings.Contains(in, ":") && strings.Contains(command, ".txt") {
							continue // the job would need a file "a b.txt"
						}

						in, command := spelling.Replace(in), spelling.Replace(command)
						job := fmt.Sprintf("map -detach %s %s %s %s ::: a b c", flag, shape, in, command)
						r.checkRetry(job, fmt.Sprintf("retry %s last -- %s", in, command), job)
					}
				}
			}
		}
	})
}

func TestRetryGivesTheResultOfANewJob(t *testing.T) {
	withFileRecorders(t, func(t *testing.T, r *recorder) {
		for _, c := range []struct{ job, retry, newJob string }{
			{"map -in {}/*.txt work ::: a b", "-in {}/*.txt", ""},
			{"map -N 2 -in {}.txt work ::: a b c", "-in {}.txt", ""},
			{"map -N 2 -in {2}.txt work ::: a b c", "-in {2}.txt", ""},
			{"map -I @ -in @ work ::: a.txt", "-in @", ""},
			{"map -I @ -in @ work ::: a.txt", "-in {}", ""},
			{"map -I lib -in lib work ::: a.txt", "-in lib", ""},
			{"map -I [] -header work ::: c a", "-in [c].txt", "map -I [] -header -in [c].txt work ::: c a"},
			{"map -I @ work ::: a", "-- echo in=@", "map -I @ echo in=@ ::: a"},
			{"map -N 2 work ::: a b", "-in {}.txt -- cat {}.txt", "map -N 2 -in {}.txt cat {}.txt ::: a b"},
			{"submit -file run.sh", "-- echo hi", "submit echo hi"},
		} {
			detached := func(line string) string { return strings.Replace(line, " ", " -detach ", 1) }
			r.checkRetry(detached(c.job), "retry last "+c.retry, detached(cmp.Or(c.newJob, c.job)))
		}
	})
}

func TestRetryDropsTheDeletedFilesOfAnInput(t *testing.T) {
	withFileRecorders(t, func(t *testing.T, r *recorder) {
		r.writeProject("")
		for _, in := range []string{"-in {}", "-in {}/*.txt", "-in {}:in", "-in {}/*.txt:in/"} {
			job := "map -detach -in c.txt:{}/other.txt " + in + " work ::: a b"
			cmdtest.WriteText(t, "a/broken.txt", "")
			r.tasksOf(job)
			r.must(os.Remove("a/broken.txt"))

			if got, want := r.tasksOf("retry last "+in), r.tasksOf(job); !slices.Equal(got, want) {
				t.Errorf("retry %s runs %v, want %v", in, got, want)
			}
		}
	})
}

func TestWordOfInNamesEachFileUnlessOneHasAllValues(t *testing.T) {
	withFileRecorders(t, func(t *testing.T, r *recorder) {
		r.writeProject("")
		cmdtest.WriteText(t, "b c.txt", "joined")
		want := []string{`["cat" "a.txt" "b.txt"] a.txt=a.txt b.txt=b.txt`, `["cat" "b c.txt"] b c.txt=joined`}

		for _, line := range []string{"map -detach -N 2 -in {}.txt cat {}.txt ::: a b b c", "retry -in {}.txt last -- cat {}.txt"} {
			if got := r.tasksOf(line); !slices.Equal(got, want) {
				t.Errorf("%s runs %v, want %v", line, got, want)
			}
		}
	})
}
