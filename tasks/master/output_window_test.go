package master

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
	running "github.com/scagent/scagent/tasks/worker"
)

// laptopRate is 100 Mbit/s, in bytes a second.
const laptopRate = 12_500_000

// printer is a program that prints until it is stopped.
type printer struct{ written atomic.Int64 }

func (p *printer) run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	piece := make([]byte, 32<<10)
	for ctx.Err() == nil {
		a.Stdout.Write(piece)
		p.written.Add(int64(len(piece)))
	}
	return succeeded()
}

func (b *cluster) submitFollowed() (*Run, *Follower) {
	run, f, err := b.m.SubmitFollowed(b.t.Context(), cmd("x", tasks.Any()))
	if err != nil {
		b.t.Fatal(err)
	}
	return run, f
}

// readOutput reads at least n bytes, and pauses after each event.
func (b *cluster) readOutput(f *Follower, n int, pause time.Duration) (got []byte) {
	for len(got) < n {
		e, err := f.Next(b.t.Context())
		if err != nil {
			b.t.Fatalf("Next after %d of %d bytes: %v", len(got), n, err)
		}

		got = append(got, e.Output...)
		time.Sleep(pause)
	}
	return got
}

func (b *cluster) windowGrowth() uint64 {
	b.m.mu.Lock()
	defer b.m.mu.Unlock()
	return b.m.windowGrowth
}

func TestOutputFillsLongLink(t *testing.T) {
	want := make([]byte, 5_000_000)
	rand.NewChaCha8([32]byte{}).Read(want)
	write := func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		a.Stdout.Write(want)
		return succeeded()
	}

	test := func(t *testing.T, b *cluster) {
		b.net.SetDelay(20 * time.Millisecond)
		b.net.SetRate(masterHost, laptopRate)
		b.add("w1", write, func(c *running.Config) { c.SpoolDir = t.TempDir() })

		_, f := b.submitFollowed()
		defer f.Close()
		got := b.readOutput(f, 1, 0)

		began := time.Now()
		got = append(got, b.readOutput(f, len(want)-len(got), 0)...)
		if took, limit := time.Since(began), 550*time.Millisecond; took > limit {
			t.Errorf("5 MB took %v, want at most %v; the link needs 400ms", took, limit)
		}
		if !bytes.Equal(got, want) {
			t.Error("the follower has other bytes than the task wrote")
		}
	}

	t.Run("in memory", func(t *testing.T) { inBubble(t, 0, nil, test) })
	t.Run("with a spool", func(t *testing.T) { withJournals(t, 0, nil, test) })
}

func TestStoppedReaderBlocksTaskAfterWindow(t *testing.T) {
	for name, c := range map[string]struct {
		delay, pause time.Duration
		rate         int
		least, most  int64 // of the unread bytes
	}{
		"near link":        {delay: 200 * time.Microsecond, rate: 10 * laptopRate, least: 2 * wire.Window, most: 1 << 20},
		"narrow near link": {delay: 200 * time.Microsecond, rate: laptopRate, most: wire.Window},
		"narrow long link": {delay: 20 * time.Millisecond, rate: laptopRate / 10, most: wire.Window},
		"slow reader":      {delay: 20 * time.Millisecond, rate: laptopRate, pause: 30 * time.Millisecond, most: wire.Window},
		"long link":        {delay: 20 * time.Millisecond, rate: laptopRate, least: 2 * wire.Window, most: 2 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
				var p printer
				b.net.SetDelay(c.delay)
				b.net.SetRate(masterHost, c.rate)
				b.add("w1", p.run)

				run, f := b.submitFollowed()
				read := int64(len(b.readOutput(f, 8<<20, c.pause)))
				time.Sleep(time.Second)

				if unread := p.written.Load() - read; unread < c.least || unread > c.most {
					t.Errorf("the task is %d bytes ahead of its reader, want %d to %d", unread, c.least, c.most)
				}

				run.Cancel(tasks.StopKill)
				f.Close()
				b.wait(run)
				if growth := b.windowGrowth(); growth != 0 {
					t.Errorf("the master counts a growth of %d bytes after the task, want 0", growth)
				}
			})
		})
	}
}

func TestWidenedWindowOutlastsItsLink(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		var p printer
		b.net.SetDelay(20 * time.Millisecond)
		b.net.SetRate(masterHost, laptopRate)
		w := b.add("w1", p.run)

		run, f := b.submitFollowed()
		read := len(b.readOutput(f, 4<<20, 0))

		b.net.Reset(masterHost, w.ip)
		read += len(b.readOutput(f, 4<<20, 0))
		time.Sleep(time.Second)

		if unread := p.written.Load() - int64(read); unread <= wire.Window {
			t.Errorf("the task is %d bytes ahead of its reader, want more than %d", unread, wire.Window)
		}

		run.Cancel(tasks.StopKill)
		f.Close()
		b.wait(run)
	})
}

func TestWindowsOfAllAttemptsShareOneLimit(t *testing.T) {
	const attempts = 60
	burst := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		a.Stdout.Write(make([]byte, 2<<20))
		<-ctx.Done()
		return succeeded()
	}

	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		b.net.SetDelay(20 * time.Millisecond)
		for i := range attempts / 2 {
			b.add(fmt.Sprint("w", i), burst)
		}

		for range attempts {
			b.submit(cmd("x", tasks.Any()))
			time.Sleep(time.Second)
		}

		if growth := b.windowGrowth(); growth != wire.MaxWindowGrowth {
			t.Errorf("%d windows have grown by %d bytes, want %d", attempts, growth, wire.MaxWindowGrowth)
		}
	})
}
