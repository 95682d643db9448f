//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/test/harness/apitest"
)

// messagesOf runs a command line with a backend, and returns its standard error.
func messagesOf(b *apitest.Backend, line string) string {
	c := cmdtest.NewConsole("")
	c.FindAgent = func(string) (*client.Client, error) {
		return client.ForHandler(server.NewHandler(b, server.Options{})), nil
	}
	command.Run(&c.Env, strings.Fields(line))
	return c.Err.String()
}

func TestNoteOnAnOutputIsPrintedOnce(t *testing.T) {
	const note = `output "link" is a symbolic link that leads nowhere inside the work directory: left out`
	b := apitest.New(t, func(context.Context, *execution.Attempt) tasks.Outcome {
		var packed bytes.Buffer
		w := filetree.NewWriter(&packed)
		w.Note(note)
		w.Close()
		return tasks.Outcome{Text: note, Outputs: []tasks.OutputFile{{Name: ".", Mode: tasks.TreeMode, Content: tasks.Content{Inline: packed.Bytes()}}}}
	})

	t.Chdir(t.TempDir())
	for _, line := range []string{"submit -out link run", "map -out link{} run ::: 1"} {
		if said := messagesOf(b, line); strings.Count(said, note) != 1 {
			t.Errorf("%s says %q, want the note once", line, said)
		}
	}
}

func TestSummaryNamesTheWorkersOfAFailedSetupOnce(t *testing.T) {
	b := apitest.New(t, func(context.Context, *execution.Attempt) tasks.Outcome {
		return tasks.Outcome{Code: tasks.SetupFailed, Fault: tasks.FaultStart, Text: "setup failed: damaged"}
	})

	const want = `20 of 20 tasks failed (inputs "a", "a", "a", "a", "a" and 15 more): setup failed on w1, w2: damaged` + "\n"
	if said := messagesOf(b, "map -setup make run :::"+strings.Repeat(" a", 20)); !strings.Contains(said, want) {
		t.Errorf("map says %q, want %q in it", said, want)
	}
}

func TestSubmitNamesTheWorkersThatItLeavesOut(t *testing.T) {
	b := apitest.New(t, func(context.Context, *execution.Attempt) tasks.Outcome { return tasks.Outcome{} })
	add := func(name string, w dispatch.Worker) {
		w.ID = strings.Repeat(name, 32)
		w.Boot = "1"
		w.Name = name
		w.Slots = 1
		w.Available = true
		w.Known = true
		w.Kinds = []tasks.Kind{tasks.Command}
		b.Update(w)
		b.Pool = append(b.Pool, api.Member{ID: w.ID, Name: name})
	}

	check := func(flags, want string) {
		t.Helper()
		if want != "" {
			want = fmt.Sprintf("scagent: warning: skipping some workers: %s\n", want)
		}
		if said := messagesOf(b, "submit "+flags+" run"); said != want {
			t.Errorf("submit %s says %q, want %q", flags, said, want)
		}
	}

	add("a", dispatch.Worker{Setups: true, Images: "linux/amd64", OnlyImages: true})
	check("-all", "a runs tasks only in images (add -image)")
	check("-all -except a", "")
	check(`-where name=="w1"`, "")
	check("", "")

	add("b", dispatch.Worker{TooOld: true})
	add("c", dispatch.Worker{TooOld: true})
	check("-all -setup make", "a runs tasks only in images (add -image), and b, c are too old for this pool")
}

func TestEarlierStartsOmitWorkerThatCouldNotStartTheTask(t *testing.T) {
	for fault, isCounted := range map[tasks.Fault]bool{tasks.FaultStart: false, tasks.FaultWorker: true} {
		l := cmdtest.NewResultLab(t, func(_ context.Context, a *execution.Attempt, _ string) tasks.Outcome {
			if a.N == 1 {
				return tasks.Outcome{Code: tasks.Internal, Fault: fault, Text: "the disk is full"}
			}
			return tasks.Outcome{}
		})
		id, _ := l.RunLine("submit -detach -retry 1 run", 0)
		l.RunLine("wait "+id, 0)

		if status, _ := l.RunLine("status -json "+id, 0); strings.Contains(status, `"earlier_starts"`) != isCounted {
			t.Errorf("after the fault %q, the status is %s; want an earlier start: %v", fault, status, isCounted)
		}
	}
}
