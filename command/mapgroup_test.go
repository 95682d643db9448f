package command

import (
	"context"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

// packEach is a program that makes NAME.gz of each input NAME.
func packEach(_ context.Context, a *tasks.Attempt) tasks.Outcome {
	var o tasks.Outcome
	for _, in := range a.Task.Inputs {
		o.Outputs = append(o.Outputs, tasks.OutputFile{Name: in.Name + ".gz", Mode: 0o644, Content: in.Content})
	}
	return o
}

func TestEachInputOfGroupHasItsFiles(t *testing.T) {
	_, addr := newAgent(t, packEach)

	for _, flags := range []string{
		"-in {} -out {}.gz",
		"-in {}:{/} -out {/}.gz:{}.gz",
		"-in {.}.txt -out {}.gz",
		"-in {1} -in {2} -out {1}.gz -out {2}.gz",
	} {
		t.Run(flags, func(t *testing.T) {
			enterDir(t, "d/a b.txt", "e/b.txt", "c.txt")

			args := strings.Fields("map -addr " + addr + " -N 2 " + flags + " gzip {} :::")
			newConsole("").want(t, append(args, "d/a b.txt", "e/b.txt", "c.txt"), 0, "", "")

			wantFiles(t, map[string]string{"d/a b.txt.gz": "d/a b.txt", "e/b.txt.gz": "e/b.txt", "c.txt.gz": "c.txt"})
		})
	}
}

func TestPathsOfTaskWithSeveralValues(t *testing.T) {
	for args, want := range map[string]string{
		"-N 2 -out {}.tar tar cf {}.tar ::: a b": "a b.tar|",
		"-N 2 -out {//}/sum x ::: d/a d/b":       "d/sum|",
		"-out {}.txt x ::: a ::: b":              "a b.txt|",
		"-N 2 -after 1 -in 1:{}.gz x ::: a b c":  "a.gz|b.gz|c.gz|",
	} {
		o, err := parsed(mapFlags, strings.Fields(args))
		if err == nil {
			err = o.openSources(nil, nil)
		}
		if err != nil {
			t.Fatal(err)
		}

		got := ""
		for in := range o.table.inputs {
			for _, p := range o.each.resultPlaces(&in, "") {
				got += p.name + "|"
			}
			for _, j := range o.taskJobInputs(&in) {
				got += j.Pattern + "|"
			}
		}
		if got != want {
			t.Errorf("map %s has the paths %s, want %s", args, got, want)
		}
	}
}

func TestStdinOfSeveralValuesIsRejected(t *testing.T) {
	_, addr := newAgent(t, packEach)
	enterDir(t, "a", "b")

	con := newConsole("")
	status := Run(&con.Env, strings.Fields("map -addr "+addr+" -N 2 -stdin {} cat ::: a b"))

	if status != 125 {
		t.Errorf("status = %d, want 125", status)
	}
	wantMessage(t, con.err.String(), "-stdin takes one file")
}
