package reuse_test

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/aspect/unsent"
	"github.com/scagent/scagent/tasks/aspect/uploaded"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/wire"
)

// stampedTask returns a task with all that scagent adds, beside the user's own metadata.
func stampedTask() tasks.Task {
	t := tasks.Task{Kind: tasks.Command, Metadata: map[string]string{"a": "first", "user": "last", tasks.TraceParent: "00-1"}}
	t.SetShell([]tasks.ShellPart{{Text: "diff <(sort a) "}, {Text: "b c", IsValue: true}})

	t.Packed = []byte{1}
	t.ArgInBlob = true
	t.Ship = "linux/amd64"
	t.Project = &tasks.Project{Path: "/p"}
	t.Grace = time.Second
	t.KeepFailed = time.Hour
	t.Need = "gpu=1"
	t.Origin = &tasks.Origin{On: "w1"}
	t.Draft = &unsent.Draft{}
	t.By = "ann"
	t.Owner = "ann@a"
	t.RunName = "nightly"
	t.FileValue = true
	t.Awaited = true
	t.Bound = true
	t.Depth = 2

	uploaded.SetSent(&t, &tasks.Sent{})
	opaque.Ask(&t, opaque.Hold, map[string]opaque.Held{"in": {Blob: "b", Size: 1}})
	opaque.SetOptions(&t, &opaque.Options{})
	opaque.SetFunction(&t, "f")
	opaque.SetSiblings(&t, "s")
	opaque.MarkGroup(&t)
	opaque.MarkSingleUse(&t)
	project.RequirePath(&t)
	project.KeepChanges(&t)
	project.SetMaxBytes(&t, 7)
	project.SetPathStoredIn(&t, "Makefile")
	programs.KeepShell(&t, []string{"<("})
	programs.MarkUnixLines(&t, t.Shell)
	programs.AskForBuilds(&t)
	reuse.SetOccurrence(&t, 1)
	reuse.SetIndex(&t, 3)
	reuse.SetKey(&t, tasks.ID{9})
	reuse.SetTags(&t, "tags")
	reuse.SetClaim(&t, "claim")
	reuse.SetReason(&t, "new")
	return t
}

// Journals, workers of the previous release, stored results and checkpoints all depend on these bytes.
func TestSpecAndKeysNeverChange(t *testing.T) {
	want, err := os.ReadFile("testdata/stamped.golden")
	if err != nil {
		t.Fatal(err)
	}

	built := stampedTask()
	decoded, err := wire.DecodeTask(wire.AppendTask(nil, &built))
	if err != nil {
		t.Fatal(err)
	}

	for name, task := range map[string]tasks.Task{"built": built, "decoded": decoded} {
		sum, err := reuse.Sum(&tasks.Submission{Task: task}, nil)
		if err != nil {
			t.Fatal(err)
		}
		work := reuse.WorkOf(task)

		got := fmt.Sprintf("spec %q\nkey %x\nwork %q\n", wire.AppendTask(nil, &task), sum, wire.AppendTask(nil, &work))
		if got != string(want) {
			t.Errorf("the %s task gives:\n%s\nwant:\n%s", name, got, want)
		}
	}
}
