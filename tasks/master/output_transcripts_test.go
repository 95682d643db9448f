package master

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
)

// outputDisk is a Contents in memory that stores transcripts.
type outputDisk struct {
	NoContents
	free atomic.Int64

	mu    sync.Mutex
	blobs map[string][]byte
	holds map[string]int // beyond the first
	count int
}

func (d *outputDisk) FreeBytes() int64 { return d.free.Load() }

func (d *outputDisk) Keep(_ context.Context, b []byte) (tasks.Content, error) {
	time.Sleep(10 * time.Millisecond)
	d.mu.Lock()
	defer d.mu.Unlock()

	d.count++
	name := fmt.Sprintf("%064d", d.count)
	d.blobs[name] = bytes.Clone(b)
	return tasks.Content{Blob: name, Size: int64(len(b))}, nil
}

func (d *outputDisk) Load(c *tasks.Content) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.blobs[c.Blob] == nil {
		return nil, os.ErrNotExist
	}
	return d.blobs[c.Blob], nil
}

func (d *outputDisk) Discard(c *tasks.Content) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.holds[c.Blob]--; d.holds[c.Blob] < 0 {
		delete(d.blobs, c.Blob)
	}
}

func (d *outputDisk) Hold(c *tasks.Content) {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.holds[c.Blob]++
}

// reopen drops all holds, as a restart does.
func (d *outputDisk) reopen() *outputDisk {
	d.mu.Lock()
	defer d.mu.Unlock()

	d.holds = map[string]int{}
	for name := range d.blobs {
		d.holds[name] = -1
	}
	return d
}

func (d *outputDisk) bytes() (n int) {
	synctest.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()

	for _, b := range d.blobs {
		n += len(b)
	}
	return n
}

// longText has 12 MB, which is more than may wait for the disk.
var longText = sync.OnceValue(func() (text []byte) {
	for i := range 120_000 {
		text = fmt.Appendf(text, "%099d\n", i)
	}
	return text
})

// withLongOutput runs a test whose tasks write half of longText at once, and the rest after 10 s. "flaky" fails once.
func withLongOutput(t *testing.T, test func(*testing.T, *cluster, *outputDisk)) {
	run := func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		half := len(longText()) / 2
		a.Stdout.Write(longText()[:half])
		time.Sleep(10 * time.Second)
		a.Stdout.Write(longText()[half:])

		if a.Task.Argv[0] == "flaky" && a.N == 1 {
			return tasks.Outcome{Code: tasks.Exit, Exit: 1}
		}
		return succeeded()
	}

	withJournals(t, 1, run, func(t *testing.T, b *cluster) {
		disk := &outputDisk{blobs: map[string][]byte{}}
		disk.free.Store(1 << 40)
		b.change = func(c *Config) { c.Contents = disk.reopen() }
		b.stopMaster()
		b.restartMaster()
		test(t, b, disk)
	})
}

func (b *cluster) watch(id tasks.ID) *Follower {
	f, err := b.m.Follow(id)
	if err != nil {
		b.t.Fatal(err)
	}
	return f
}

// readAll returns the output of the last attempt, the number of missing bytes, and the error at the end.
func readAll(f *Follower) (text []byte, cut int64, _ error) {
	defer f.Close()
	for {
		e, err := f.Next(context.Background())
		if err != nil {
			return text, cut, err
		}

		if e.Type == EventAgain {
			text, cut = nil, 0
		}
		text = append(text, e.Output...)
		cut += e.Cut
	}
}

func wantWhole(t *testing.T, when string, f *Follower) {
	t.Helper()
	if text, cut, err := readAll(f); !bytes.Equal(text, longText()) || cut != 0 || err != io.EOF {
		t.Errorf("%s: %d bytes, %d cut, %v; want all %d", when, len(text), cut, err, len(longText()))
	}
}

func wantAbridged(t *testing.T, f *Follower, wantErr error) {
	t.Helper()
	text, cut, err := readAll(f)

	addsUp := cut > 0 && len(text)+int(cut) == len(longText())
	if !addsUp || err != wantErr || !bytes.HasSuffix(longText(), text[len(text)-output.MaxTailBytes:]) {
		t.Errorf("%d bytes, %d cut, %v; want the tail, %d in all, and %v", len(text), cut, err, len(longText()), wantErr)
	}
}

func TestWatchersGetWholeOutputAndDelayNothing(t *testing.T) {
	for name, submit := range map[string]func(*cluster) tasks.ID{
		"task": func(b *cluster) tasks.ID { return b.submit(cmd("x", tasks.Any(), withoutClient)).id },
		"list": func(b *cluster) tasks.ID { return b.detachedList("x", 1, 0) },
		"retried task": func(b *cluster) tasks.ID {
			return b.submit(cmd("flaky", tasks.Any(), withoutClient, func(o *tasks.Options) { o.Retry = 1 })).id
		},
	} {
		t.Run(name, func(t *testing.T) {
			withLongOutput(t, func(t *testing.T, b *cluster, disk *outputDisk) {
				id := submit(b)
				stalled := b.watch(id)
				time.Sleep(5 * time.Second)

				wantWhole(t, "from halfway", b.watch(id))
				wantWhole(t, "after a stall", stalled)

				b.killMaster()
				b.restartMaster()
				wantWhole(t, "after a restart", b.watch(id))
				if n := disk.bytes(); n > len(longText())/4 {
					t.Errorf("the output takes %d bytes, want it compressed", n)
				}

				time.Sleep(time.Second)
				b.m.SetRetain(0, 0, 0)
				if n := disk.bytes(); n > 0 {
					t.Errorf("%d bytes outlast the job", n)
				}
			})
		})
	}
}

func TestOutputWithoutRoomLosesItsMiddle(t *testing.T) {
	withLongOutput(t, func(t *testing.T, b *cluster, disk *outputDisk) {
		r := b.submit(cmd("x", tasks.Any(), withoutClient))
		stalled := b.watch(r.id)
		time.Sleep(5 * time.Second)

		disk.free.Store(rules.Reserve - 1)
		b.wait(r)
		wantAbridged(t, stalled, ErrLagged)
		wantAbridged(t, b.watch(r.id), io.EOF)
	})
}

func TestFullDiskTakesOutputBeforeJobs(t *testing.T) {
	withLongOutput(t, func(t *testing.T, b *cluster, _ *outputDisk) {
		detached, followed := b.submit(cmd("x", tasks.Any(), withoutClient)), b.submit(cmd("x", tasks.Any()))
		b.wait(detached)
		b.wait(followed)

		b.m.MakeRoom(1)
		wantAbridged(t, b.watch(followed.id), io.EOF)
		wantWhole(t, "while other output could go", b.watch(detached.id))

		b.m.MakeRoom(1)
		wantAbridged(t, b.watch(detached.id), io.EOF)
	})
}

func TestLongOutputDisplacesNoOtherBeyondHalfOfShare(t *testing.T) {
	withLongOutput(t, func(t *testing.T, b *cluster, disk *outputDisk) {
		first := b.submit(cmd("x", tasks.Any(), withoutClient))
		wantWhole(t, "alone", b.watch(first.id))

		// The share is half of the limit, because the results take the rest. It lacks a tenth of the second output, which is
		// less than its last segment, and more than the sizes of frames change.
		size := int64(disk.bytes())
		b.m.SetRetain(time.Hour, 100, 4*size-size/5)
		second := b.submit(cmd("x", tasks.Any(), withoutClient))
		b.m.mu.Lock()
		b.m.retention.Pin(first.id)
		b.m.mu.Unlock()
		b.wait(second)

		wantAbridged(t, b.watch(second.id), io.EOF)
		wantWhole(t, "beside a long output", b.watch(first.id))
	})
}
