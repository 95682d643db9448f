package master

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/blob"
	running "github.com/scagent/scagent/tasks/worker"
)

const largeValueBytes = 1 << 20

// valueDisk is a Contents with room for a number of large values.
type valueDisk struct {
	NoContents
	room   int32
	values atomic.Int32
}

func (d *valueDisk) Fetch(context.Context, string, *tasks.Content, blob.Wishes) error {
	if d.values.Add(1) > d.room {
		d.values.Add(-1)
		return io.ErrShortWrite
	}
	return nil
}

func (d *valueDisk) Load(*tasks.Content) ([]byte, error) { return []byte("1"), nil }
func (d *valueDisk) Discard(*tasks.Content)              { d.values.Add(-1) }
func (d *valueDisk) Full(err error) bool                 { return err != nil }

var largeValueTask = tasks.Task{Kind: tasks.JS, Source: "function() {}"}

// addWithLargeValues adds a worker for largeValueTask, whose store fails with storeErr.
func (b *cluster) addWithLargeValues(name string, storeErr error) {
	info := b.add(name, nil, func(c *running.Config) {
		c.Runners[tasks.JS] = runner(func(context.Context, *execution.Attempt) tasks.Outcome {
			time.Sleep(time.Second)
			return tasks.Outcome{Value: make([]byte, largeValueBytes), Encoding: tasks.JSON}
		})
		c.Store = func([]byte) (tasks.Content, error) {
			return tasks.Content{Blob: fmt.Sprintf("%064x", 1), Size: largeValueBytes}, storeErr
		}
	}).info()

	info.Kinds = []tasks.Kind{tasks.JS}
	b.m.Update(info)
}

func nextValueResult(t *testing.T, f *Follower) *tasks.Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*roomInterval)
	defer cancel()

	for {
		e, err := f.Next(ctx)
		if err != nil {
			t.Fatalf("no result arrives: %v", err)
		}
		if e.Type == EventResult {
			return e.Result
		}
	}
}

func TestDeliveredValuesDoNotFillDisk(t *testing.T) {
	for name, c := range map[string]struct {
		room, retained int32
		reads          bool
		want           int32
	}{
		"they stay while there is room": {room: 100, retained: 100, reads: true, want: 20},
		"the retention bounds them":     {room: 100, retained: 10, reads: true, want: 9},
		"a full disk removes them":      {room: 8, retained: 100, reads: true, want: 8},
		"unread ones stay":              {room: 100, retained: 10, want: 20},
	} {
		t.Run(name, func(t *testing.T) {
			withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
				disk := &valueDisk{room: c.room}
				b.killMaster()
				b.change = func(cfg *Config) {
					cfg.Contents = disk
					cfg.RetainBytes = int64(c.retained) * largeValueBytes
				}
				b.restartMaster()
				b.addWithLargeValues("w1", nil)

				batch, f, err := b.m.openBatch(tasks.Any(), durableOptions(false), 0, true)
				if err != nil {
					t.Fatal(err)
				}
				defer f.Close()

				for range 20 {
					if _, err := batch.Add(t.Context(), &largeValueTask); err != nil {
						t.Fatal(err)
					}
					if r := nextValueResult(t, f); c.reads {
						r.Load()
					}
				}

				if got := disk.values.Load(); got != c.want {
					t.Errorf("the disk has %d values, want %d", got, c.want)
				}
			})
		})
	}
}
