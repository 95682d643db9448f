package master

import (
	"bytes"
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	running "github.com/scagent/scagent/tasks/worker"
)

func TestWorkerReplaysAllOutputToRestartedMaster(t *testing.T) {
	t.Parallel()
	want := make([]byte, 5_000_000)
	rand.NewChaCha8([32]byte{}).Read(want)

	write := func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		a.Stdout.Write(want[:2_000_000])
		time.Sleep(10 * time.Second)
		a.Stdout.Write(want[2_000_000:])
		return succeeded()
	}

	for _, detached := range []bool{false, true} {
		withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
			w := b.add("w1", write, func(c *running.Config) { c.SpoolDir = t.TempDir() })
			run := b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Detached = detached }))
			time.Sleep(5 * time.Second)

			b.killMaster()
			time.Sleep(time.Minute)
			b.makeMaster()

			f, err := b.m.Follow(run.ID())
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()

			b.linkMaster()
			b.m.Update(w.info())

			var got []byte
			for e, err := f.Next(t.Context()); err == nil; e, err = f.Next(t.Context()) {
				got = append(got, e.Output...)
			}
			if !bytes.Equal(got, want) {
				t.Errorf("detached %t: the follower has %d bytes that are not the %d written ones", detached, len(got), len(want))
			}
		})
	}
}
