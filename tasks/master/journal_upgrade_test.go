package master

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/release"
	running "github.com/scagent/scagent/tasks/worker"
)

// The journal in testdata is from commit 05ffa6b: two tasks had run, and six were queued.
func TestJournalOfEarlierVersionIsRestored(t *testing.T) {
	const before = "testdata/journal-05ffa6b"
	var mu sync.Mutex
	var ran []tasks.Task
	r := runner(func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		mu.Lock()
		defer mu.Unlock()
		ran = append(ran, *a.Task)
		return succeeded()
	})
	dir := t.TempDir()
	for _, name := range []string{"00000001.log", "about"} {
		b, err := os.ReadFile(filepath.Join(before, name))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), b, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	withJournals(t, 0, r, func(t *testing.T, b *cluster) {
		b.stopMaster()
		b.dir = dir
		b.startMaster()
		kinds := []tasks.Kind{tasks.Command, tasks.File, tasks.Git, tasks.Function, tasks.JS}
		w := b.add("w1", r, func(cfg *running.Config) {
			for _, k := range kinds {
				cfg.Runners[k] = r
			}
		})
		info := w.info()
		info.Kinds, info.Functions = kinds, []string{"resize"}
		b.m.Update(info)
		var ids []tasks.ID
		for _, r := range b.m.List(tasks.ID{}, nil, 100) {
			ids = append(ids, r.ID)
		}
		if len(ids) != 8 {
			t.Fatalf("the journal has %d tasks, want 8", len(ids))
		}
		for _, r := range b.awaitFinal(ids) {
			if r.State != tasks.StateDone {
				t.Errorf("task %s: %s %s, want done", r.ID, r.State, r.Text)
			}
		}
	})
	for _, want := range []tasks.Task{
		{Kind: tasks.Command, Argv: []string{"render", "M\xfcller", ""}, Env: map[string]string{"A": "1", "B": "\xff"}, Dir: "/srv/work",
			Stdin: &tasks.Content{Inline: []byte("in")}, Outputs: []string{"*.png", "out/**"},
			Inputs: []tasks.Input{{Name: "dir", Mode: 1<<31 | 0o700}, {Name: "dir/a", Mode: 0o600, Content: tasks.Content{Inline: []byte("a")}},
				{Name: "dir/b", Mode: 1<<27 | 0o777, Content: tasks.Content{Inline: []byte("a")}}, {Name: "big", Content: tasks.Content{Blob: strings.Repeat("0a", 32), Size: 1 << 20}}}},
		{Kind: tasks.Command, Shell: "echo $HOME", Name: "a name that means nothing"},
		{Kind: tasks.File, Name: "x.py", Content: &tasks.Content{Inline: []byte("print(1)")}, Args: []json.RawMessage{json.RawMessage(`"1"`)}, Interpreter: "python3"},
		{Kind: tasks.Git, URL: "https://example.org/r.git", Ref: "v1", Pre: [][]string{{"make"}}, Argv: []string{"./x"}, Post: [][]string{{"rm", "x"}}},
		{Kind: tasks.Function, Name: "resize", Added: tasks.Added{Packed: []byte{0xc0}}},
		{Kind: tasks.JS, Source: "() => 1", Args: []json.RawMessage{json.RawMessage(`{"a":null}`)}},
	} {
		if !slices.ContainsFunc(ran, func(got tasks.Task) bool { return reflect.DeepEqual(got, want) }) {
			t.Errorf("the task %+v did not run, but these:\n%+v", want, ran)
		}
	}
}

// A record of another version stays on disk, and the master starts without it. It may belong to a running
// task, so nothing of its run is started.
func TestUnreadableRunIsIgnored(t *testing.T) {
	for _, kind := range []journal.Kind{record.KindRun, record.KindAttempt, record.KindEnd, record.KindCancel} {
		t.Run(fmt.Sprint(kind), func(t *testing.T) {
			var tally startCounter
			withJournals(t, 1, tally.run(time.Minute), func(t *testing.T, b *cluster) {
				good, newer := b.submit(cmd("good", tasks.Any())), b.submit(cmd("newer", tasks.Any()))
				b.killMaster()
				synctest.Wait() // the worker may still start an offer of the killed master

				task := newer.Tasks()[0].ID
				id := task
				if kind == record.KindRun {
					id = newer.ID()
				}
				value := []byte{byte(release.Current + 1), 1, 2, 3}
				j := b.openJournal(b.dir, nodeID("m"))
				j.Write(func(error) {}, journal.Record{Kind: kind, ID: id, Value: value})
				if err := j.Close(); err != nil {
					t.Fatal(err)
				}
				before := tally.of(task)
				b.restartMaster()
				b.awaitFinal([]tasks.ID{good.Tasks()[0].ID})
				time.Sleep(time.Hour)
				if n := tally.of(task); n != before {
					t.Errorf("the task of the run was started %d times more", n-before)
				}
				if n := len(b.m.List(tasks.ID{}, nil, 100)); n != 1 {
					t.Errorf("%d tasks are listed, want one", n)
				}
				if v, err := b.journal.Get(kind, id); err != nil || string(v) != string(value) {
					t.Errorf("the record is %v, %v; want it as it was", v, err)
				}
			})
		})
	}
}
