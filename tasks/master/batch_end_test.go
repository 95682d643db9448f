package master

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestClientOfBatchWaitsUntilItsEndIsStored(t *testing.T) {
	withDelayedJournal(t, func(t *testing.T, b *cluster) {
		options := tasks.DefaultOptions()
		options.Durable = true
		batch, f, err := b.m.OpenBatchFollowed(tasks.Any(), options, 1)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		batch.Seal()

		var isStored atomic.Bool
		go func() {
			f.StoreEnd()
			isStored.Store(true)
		}()

		time.Sleep(time.Minute)
		if isStored.Load() {
			t.Error("StoreEnd has returned before the journal has the end")
		}

		b.delayed.flush()
		time.Sleep(time.Minute)
		if !isStored.Load() {
			t.Error("StoreEnd still waits although the journal has the end")
		}
	})
}
