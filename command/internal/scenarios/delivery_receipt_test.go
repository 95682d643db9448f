//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"os"
	"testing"

	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/test/harness/apitest"
)

// leaveBig makes a file that is too large to travel inside the result.
func leaveBig(b **apitest.Backend) apitest.Run {
	return func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		content := bytes.Repeat([]byte(a.ID.String()), tasks.MaxInlineBytes/8)
		hash, size, err := (*b).Store.Put(ctx, bytes.NewReader(content), 1<<20, blob.PutOptions{})
		if err != nil {
			return tasks.Outcome{Code: tasks.Internal, Text: err.Error()}
		}
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: a.Task.Argv[0], Mode: 0o644, Content: tasks.Content{Blob: hash, Size: size}}}}
	}
}

func TestAgentDropsDeliveredFiles(t *testing.T) {
	var b *apitest.Backend
	b, addr := cmdtest.NewAgent(t, leaveBig(&b))
	t.Chdir(t.TempDir())
	for _, name := range []string{"in", "a", "b"} {
		if err := os.WriteFile(name, bytes.Repeat([]byte(name), tasks.MaxInlineBytes), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{
		{"submit", "-out", "f", "f"},
		{"submit", "-all", "-out", "f", "f"},
		{"submit", "-in", "in", "f"},
		{"map", "-out", "f", "f", ":::", "1", "2"},
		{"map", "-in", "{}", "-in", "in", "-out", "{}.out", "{}.out", ":::", "a", "b"},
	} {
		con := cmdtest.NewConsole("")
		if status := command.Run(&con.Env, append([]string{args[0], "-addr", addr}, args[1:]...)); status != 0 {
			t.Fatalf("%q = %d: %s", args, status, &con.Err)
		}
		want := 0
		if args[1] == "-in" && args[0] == "submit" {
			want = 1 // nobody has fetched the output
		}
		if n := b.Store.Stats().Blobs; n != want {
			t.Errorf("after %q the agent has %d files, want %d", args, n, want)
		}
		if want == 1 {
			for _, r := range b.Tasks(tasks.ID{}, nil, 100) {
				if err := b.DropFiles(r.ID); err != nil {
					t.Error(err)
				}
			}
		}
	}
	for _, name := range []string{"f", "w1/f", "w2/f", "1/f", "2/f", "a.out", "b.out"} {
		if st, err := os.Stat(name); err != nil || st.Size() < tasks.MaxInlineBytes {
			t.Errorf("%s did not come: %v", name, err)
		}
	}
}
