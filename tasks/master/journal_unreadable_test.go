package master

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/release"
)

// storeList stores a detached batch of one task, and returns the ids of both.
func (b *cluster) storeList(what tasks.Task) (run, task tasks.ID, err error) {
	options := tasks.DefaultOptions()
	options.Durable = true
	options.Detached = true
	batch, err := b.m.OpenBatch(tasks.Any(), options, 0)
	if err != nil {
		return run, task, err
	}

	if task, err = batch.Add(b.t.Context(), &what); err != nil {
		batch.Cancel(tasks.StopCancel)
		return run, task, err
	}
	return batch.ID(), task, batch.Commit()
}

// replaceRecord changes the journal of a master that does not run.
func (b *cluster) replaceRecord(kind journal.Kind, id tasks.ID, change func(old []byte) []byte) {
	j := b.openJournal(b.dir, nodeID("m"))
	old, _ := j.Get(kind, id)
	j.Write(func(error) {}, journal.Record{Kind: kind, ID: id, Value: change(old)})
	if err := j.Close(); err != nil {
		b.t.Fatal(err)
	}
}

func TestUnreadableListIsSetAside(t *testing.T) {
	newer := func(old []byte) []byte {
		return append([]byte{byte(release.Current + 1)}, old[min(1, len(old)):]...)
	}
	withField := func(field ...byte) func([]byte) []byte {
		return func(old []byte) []byte {
			var block record.Block
			if err := record.Decode(old, &block); err != nil {
				t.Fatal(err)
			}
			block.Specs[0] = append(block.Specs[0], field...)
			return block.Encode()
		}
	}

	for name, c := range map[string]struct {
		kind   journal.Kind
		change func([]byte) []byte
	}{
		"run":           {record.KindRun, newer},
		"block":         {record.KindBlock, newer},
		"attempt":       {record.KindAttempt, newer},
		"files":         {record.KindFiles, newer},
		"unknown field": {record.KindBlock, withField(63, 0)},
		"damaged field": {record.KindBlock, withField(72, 1, '{')},
	} {
		t.Run(name, func(t *testing.T) {
			var tally startCounter
			withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
				input := tasks.Input{Name: "in", Content: tasks.Content{Blob: strings.Repeat("0a", 32), Size: 1 << 20}}
				_, before, err1 := b.storeList(cmd("before", tasks.Any()).Task)
				run, task, err2 := b.storeList(tasks.Task{Kind: tasks.Command, Argv: []string{"x"}, Inputs: []tasks.Input{input}})
				_, after, err3 := b.storeList(cmd("after", tasks.Any()).Task)
				if err := errors.Join(err1, err2, err3); err != nil {
					t.Fatal(err)
				}
				b.killMaster()

				id := task
				if c.kind == record.KindRun {
					id = run
				}
				b.replaceRecord(c.kind, id, c.change)

				holds := 0
				b.change = func(cfg *Config) { contentsOf(cfg).hold = func(*tasks.Content) { holds++ } }
				b.restartMaster()
				b.add("w1", tally.run(time.Second))
				b.awaitFinal([]tasks.ID{before, after})
				time.Sleep(time.Hour)

				s, _, err := b.m.Overview(run)
				if said := fmt.Sprint(s.Waits, err); !strings.Contains(said, asideText) {
					t.Errorf("the status says %q, want that the job is set aside", said)
				}
				if tally.of(task) > 0 || holds == 0 {
					t.Errorf("the task started %d times and its input has %d holds; want no start and a hold", tally.of(task), holds)
				}
				if _, err := b.journal.Get(record.KindBlock, task); err != nil {
					t.Errorf("the block is gone: %v", err)
				}
			})
		})
	}
}
