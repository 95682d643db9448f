//go:build integration

package scenarios

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// everyday is a day's commands, in order. n2 and n3 are the workers, and everydayHost plays their programs.
var everyday = []string{
	"members",
	"submit -on n2 echo hello",
	"submit -on n2 false",
	"submit -on n2,n3 false",
	"submit -on n2 -timeout 1s sleep 1h",
	"submit -n 5 true",
	"submit -on n9 true",
	"submit -wait-workers 2s -need gpu=1 true",
	"submit -wait-workers 0s -where 'data.zone == \"north\"' true",
	"submit -where 'data.zone = 1' true",
	"submit -on n2 -in missing.csv true",
	"submit -on n2 -out result.csv true",
	"submit -timeout soon true",
	"submit -timout 1s true",
	"submit -every 1h -dry-run true",
	"submit -every '0 25 * * *' -dry-run true",
	"submit",
	"sumbit true",
	"run hostname",

	"map -on n2 -k echo ::: a b c",
	"map -on n2 -k check ::: 1 7 3 9",
	"retry -wait last",
	"map -on n2 -j 1 -halt now,fail=1 check ::: 7",
	"map -on n2 -joblog ../joblog check ::: 7 1",

	"submit -on n2 -project touch report.txt notes.txt",
	"submit -on n2 -project true",
	"submit -on n2 -project break report.txt",
	"retry -wait last -- touch report.txt",
	"map -on n2 -project touch ::: a.out b.out",
	"submit -on n2 -detach -project touch c.out",
	"attach last",

	"submit -on n3 -detach -name train sleep 90s",
	"status train",
	"submit -at +1h -name later true",
	"change -hold later",
	"cancel later",
	"wait later",
	"submit -on n2 -detach -name report -out r.txt touch r.txt",
	"wait report",
	"fetch report",
	"retry report",
	"tasks -limit 3",
	"status abcd",
	"forget report",

	"help where",
	"help sumbit",
}

// TestEverydayOutput compares the complete output of everyday commands with testdata/everyday.txt, so
// that a change of wording can be reviewed as a diff. Run it with -update to rewrite that file.
func TestEverydayOutput(t *testing.T) {
	file, err := filepath.Abs("testdata/everyday.txt")
	if err != nil {
		t.Fatal(err)
	}
	onTerminal, inPipe := runEveryday(t, true), runEveryday(t, false)

	var b strings.Builder
	for i, line := range everyday {
		fmt.Fprintf(&b, "$ scagent %s\n--- on a terminal\n%s--- in a pipe\n%s\n", line, onTerminal[i], inPipe[i])
	}

	if *update {
		if err := os.WriteFile(file, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	recorded, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	got, want := strings.Split(b.String(), "\n$ "), strings.Split(string(recorded), "\n$ ")
	if len(got) != len(want) {
		t.Fatalf("%d commands ran, but %d are recorded", len(got), len(want))
	}
	for i := range got {
		if got[i] != want[i] {
			t.Errorf("the output differs; if that is intended, run this test with -update\ngot:\n%s\nwant:\n%s", got[i], want[i])
		}
	}
}

// runEveryday returns the output and the exit status of each command.
func runEveryday(t *testing.T, isTerminal bool) (outputs []string) {
	withPrograms := func(_ int, cfg *agent.Config) {
		cfg.Network = everydayHost{cfg.Network.(trainingHost).Host}
		cfg.Slots = 2
	}

	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		p.must(os.WriteFile("main.c", []byte("int main() {}\n"), 0o644))
		n := newNormalizer()

		for _, line := range everyday {
			c := cmdtest.NewConsole("")
			c.FindAgent = func(string) (*client.Client, error) { return p.connect() }
			c.Vars["XDG_CACHE_HOME"] = os.Getenv("XDG_CACHE_HOME")
			if isTerminal {
				c.Terminal, c.ErrTerminal = true, true
				c.Width = 100
				c.Stderr = &c.Out
			}

			status := command.Run(&c.Env, shellwords.Split(line))
			n.learnIDs(p)

			output := withoutRedrawing(c.Out.String())
			for said := range strings.Lines(c.Err.String()) {
				output += "stderr| " + said
			}
			outputs = append(outputs, fmt.Sprintf("%s[exit status %d]\n", n.apply(output), status))

			time.Sleep(time.Minute - time.Duration(time.Now().UnixNano())%time.Minute) // each command starts at a full minute
		}
	}, withPrograms)
	return outputs
}

// everydayHost is a simulated host with a few programs.
type everydayHost struct{ *memnet.Host }

func (everydayHost) RunProgram(ctx context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	program, args := spec.Argv[0], spec.Argv[1:]

	// Tasks end in the order of their inputs.
	took := time.Duration(1+a.Index) * time.Second
	if program == "sleep" {
		took, _ = time.ParseDuration(args[0])
	}

	exit := &process.Exit{}
	select {
	case <-time.After(took):
	case <-ctx.Done():
		exit.Stopped = process.Reason(ctx)
		return exit.Outcome(ctx)
	}

	switch program {
	case "echo":
		fmt.Fprintln(a.Stdout, strings.Join(args, " "))
	case "false":
		exit.Status = 1
	case "check":
		if args[0] == "7" || args[0] == "9" {
			fmt.Fprintln(spec.Stderr, "check: bad input", args[0])
			exit.Status = 1
		}
	case "touch", "break":
		for _, name := range args {
			os.WriteFile(filepath.Join(spec.Dir, name), []byte(program), 0o644) // a failure shows in the output
		}
		if program == "break" {
			exit.Status = 2
		}
	}
	return exit.Outcome(ctx)
}

var redrawn = regexp.MustCompile(`(?m)^.*\r(\x1b\[K)?|\x1b\[K`)

// withoutRedrawing keeps only the last state of each line that a progress display has drawn.
func withoutRedrawing(output string) string { return redrawn.ReplaceAllString(output, "") }

// normalizer replaces what differs between runs. It numbers the IDs, so a job that shows two of them stands out.
type normalizer struct {
	ids   map[tasks.ID]string
	fixed *strings.Replacer
}

func newNormalizer() *normalizer {
	dir, _ := os.Getwd()
	return &normalizer{
		ids: map[tasks.ID]string{},
		fixed: strings.NewReplacer(dir, "/home/ann/app",
			"\x1b[0m", "</>", "\x1b[1;31m", "<red>", "\x1b[31m", "<red>", "\x1b[1;32m", "<green>", "\x1b[32m", "<green>",
			"\x1b[1;33m", "<yellow>", "\x1b[33m", "<yellow>", "\x1b[1;36m", "<cyan>", "\x1b[36m", "<cyan>"),
	}
}

var (
	ownerName = regexp.MustCompile(`\b[\w.-]+@n1\b`)
	rate      = regexp.MustCompile(`[\d.]+/s\b`)
)

// learnIDs numbers the jobs and tasks that an agent has got since the last call.
func (n *normalizer) learnIDs(p *savingPool) {
	var list []api.TaskStatus
	p.must(json.Unmarshal([]byte(p.scagent("tasks", "-json", "-limit", "1000").stdout), &list))
	slices.SortFunc(list, func(a, b api.TaskStatus) int { return a.ID.Compare(b.ID) })

	for _, t := range list {
		for _, id := range []tasks.ID{t.Run, t.ID} {
			if n.ids[id] == "" {
				n.ids[id] = fmt.Sprintf("id%06d", len(n.ids)+1)
			}
		}
	}
}

func (n *normalizer) apply(output string) string {
	for id, number := range n.ids {
		output = strings.ReplaceAll(output, id.String(), strings.Repeat("x", 18)+number)
		output = strings.ReplaceAll(output, id.Short(), number)
	}
	output = rate.ReplaceAllString(output, "N/s")
	return ownerName.ReplaceAllString(n.fixed.Replace(output), "ann@n1")
}
