package master

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/test/harness/bounds"
	"github.com/scagent/scagent/test/harness/suite"
)

// smallJournal is a journal in memory with little space. Removed records free theirs at once. Write waits
// for space, and Try leaves some for it.
type smallJournal struct {
	mu      sync.Mutex
	room    int
	records map[journal.Kind]map[tasks.ID][]byte
	waiting []func() bool // each returns whether it was stored
	refused int
	read    map[journal.Kind]int // how many records
}

// smallJournalReserve is the space that Try leaves free.
const smallJournalReserve = 8 << 10

func newSmallJournal(room int) *smallJournal {
	return &smallJournal{room: room, records: map[journal.Kind]map[tasks.ID][]byte{}}
}

// put stores records if that leaves free bytes.
func (p *smallJournal) put(free int, rs []journal.Record) bool {
	need := free
	for _, r := range rs {
		need += len(r.Value) - len(p.records[r.Kind][r.ID])
	}
	if need > p.room && need > free {
		return false
	}
	for _, r := range rs {
		if p.records[r.Kind] == nil {
			p.records[r.Kind] = map[tasks.ID][]byte{}
		}
		p.room += len(p.records[r.Kind][r.ID]) - len(r.Value)
		if p.records[r.Kind][r.ID] = r.Value; r.Value == nil {
			delete(p.records[r.Kind], r.ID)
		}
	}
	return true
}

func (p *smallJournal) Try(done func(error), rs ...journal.Record) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.put(smallJournalReserve, rs) || p.room < smallJournalReserve && len(rs) > 0 {
		p.refused++
		go done(journal.ErrFull)
		return
	}
	go done(nil)
}

func (p *smallJournal) Write(done func(error), rs ...journal.Record) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = append(p.waiting, func() bool {
		if !p.put(0, rs) {
			return false
		}
		go done(nil)
		return true
	})
	p.waiting = slices.DeleteFunc(p.waiting, func(stored func() bool) bool { return stored() })
}

func (p *smallJournal) Get(k journal.Kind, id tasks.ID) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.read == nil {
		p.read = map[journal.Kind]int{}
	}
	p.read[k]++
	if b, ok := p.records[k][id]; ok {
		return b, nil
	}
	return nil, journal.ErrNone
}

func (p *smallJournal) Scan(k journal.Kind, after tasks.ID, each func(tasks.ID, []byte) error) error {
	return p.IDs(k, after, func(id tasks.ID) error {
		b, err := p.Get(k, id)
		if err != nil { // it was removed meanwhile
			return nil
		}
		return each(id, b)
	})
}

// ids returns the ids of a kind in order.
func (p *smallJournal) ids(k journal.Kind) []tasks.ID {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.SortedFunc(maps.Keys(p.records[k]), tasks.ID.Compare)
}

func (p *smallJournal) IDs(k journal.Kind, after tasks.ID, each func(tasks.ID) error) error {
	for _, id := range p.ids(k) {
		if id.Compare(after) <= 0 {
			continue
		}
		if err := each(id); err != nil {
			return err
		}
	}
	return nil
}

func (p *smallJournal) IDsBefore(k journal.Kind, before tasks.ID, each func(tasks.ID) error) error {
	for _, id := range slices.Backward(p.ids(k)) {
		if !before.IsZero() && id.Compare(before) >= 0 {
			continue
		}
		if err := each(id); err != nil {
			return err
		}
	}
	return nil
}

// writingBytes returns a runner that writes n bytes.
func writingBytes(n int) runner {
	return func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		fmt.Fprint(a.Stdout, strings.Repeat("x", n))
		return succeeded()
	}
}

// onSmallDisk runs a test with a worker and a master whose journal has room bytes.
func onSmallDisk(t *testing.T, room int, r runner, test func(t *testing.T, b *cluster, p *smallJournal), change ...func(*Config)) {
	inBubble(t, 1, r, func(t *testing.T, b *cluster) {
		p := newSmallJournal(room)
		b.change = func(cfg *Config) {
			cfg.Journal = p
			for _, f := range change {
				f(cfg)
			}
		}
		b.killMaster()
		b.restartMaster()
		test(t, b, p)
	})
}

func TestOldTasksAreRemovedForSubmission(t *testing.T) {
	onSmallDisk(t, 100<<10, writingBytes(10<<10), func(t *testing.T, b *cluster, p *smallJournal) {
		var ids []tasks.ID
		for i := range 50 {
			r, err := b.m.Submit(t.Context(), cmd("x", tasks.Any()))
			if err != nil {
				t.Fatalf("task %d with 10 KiB of output, on a disk of 100 KiB: %v", i, err)
			}
			b.wait(r)
			ids = append(ids, r.Tasks()[0].ID)
		}
		for i, id := range ids {
			if _, err := b.m.Task(id); i == 0 && err == nil || i == len(ids)-1 && err != nil {
				t.Errorf("task %d of 50: error %v, want the first to be forgotten and the last to be known", i+1, err)
			}
		}
	})
}

func TestUnfinishedTasksAreNeverRemoved(t *testing.T) {
	var c startCounter
	onSmallDisk(t, 60<<10, c.run(time.Minute), func(t *testing.T, b *cluster, p *smallJournal) {
		big := cmd("x", tasks.Any())
		big.Task.Env = map[string]string{"A": strings.Repeat("a", 5<<10)}
		var ids []tasks.ID
		var err error
		for err == nil {
			var r *Run
			if r, err = b.m.Submit(t.Context(), big); err == nil {
				ids = append(ids, r.Tasks()[0].ID)
			}
		}
		if !errors.Is(err, tasks.ErrNotKept) || !errors.Is(err, journal.ErrFull) || len(ids) < 5 {
			t.Errorf("after %d tasks the error is %v, want ErrNotKept after more", len(ids), err)
		}
		for _, r := range b.awaitFinal(ids) {
			if r.State != tasks.StateDone {
				t.Errorf("task %s is %s, want done", r.ID, r.State)
			}
		}
	})
}

func TestOldTasksAreRemovedForEndOfTask(t *testing.T) {
	size := 10 << 10
	onSmallDisk(t, 100<<10, func(ctx context.Context, a *execution.Attempt) tasks.Outcome { return writingBytes(size)(ctx, a) }, func(t *testing.T, b *cluster, p *smallJournal) {
		for range 8 {
			b.wait(b.submit(cmd("x", tasks.Any())))
		}
		size = 50 << 10
		begin := time.Now()
		if r := b.wait(b.submit(cmd("x", tasks.Any())))[0]; r.State != tasks.StateDone || time.Since(begin) > 10*time.Second {
			t.Errorf("it is %s after %v, want done within seconds", r.State, time.Since(begin))
		}
	})
}

func TestNoticeIfDiskIsTooFullForEnd(t *testing.T) {
	onSmallDisk(t, 30<<10, writingBytes(50<<10), func(t *testing.T, b *cluster, p *smallJournal) {
		_, f, err := b.m.SubmitFollowed(t.Context(), cmd("x", tasks.Any()))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		f.Notify()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for {
			e, err := f.Next(ctx)
			if err != nil {
				t.Fatalf("no notice: %v", err)
			}
			if e.Type == EventNotice && strings.Contains(e.Text, "disk is too full") {
				break
			}
		}
		p.mu.Lock()
		p.room += 100 << 10
		p.mu.Unlock()
		p.Write(func(error) {})
		for ; err == nil; _, err = f.Next(ctx) {
		}
	})
}

func TestRetainBytesBoundsEndedTasks(t *testing.T) {
	onSmallDisk(t, 10<<20, writingBytes(10<<10), func(t *testing.T, b *cluster, p *smallJournal) {
		for range 30 {
			b.wait(b.submit(cmd("x", tasks.Any())))
		}
		synctest.Wait()
		if n := len(b.m.List(tasks.ID{}, nil, 100)); n < 8 || n > 9 || p.refused > 0 {
			t.Errorf("of tasks with 10 KiB each %d are kept, want 8 or 9 within 100 KiB", n)
		}
		if b.m.retention.Size().Bytes > 100<<10 {
			t.Errorf("%d bytes are retained, want at most 100 KiB", b.m.retention.Size().Bytes)
		}
	}, func(cfg *Config) { cfg.RetainBytes = 100 << 10 })
}

// smallStore stores the files of a master on a small disk.
type smallStore struct {
	mu   sync.Mutex
	room int64
	held map[string]int64
	n    int
}

var errNoRoom = errors.New("no room")

func (c *smallStore) config(cfg *Config) {
	c.held = map[string]int64{}
	drop := func(f *tasks.Content) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.room += c.held[f.Blob]
		delete(c.held, f.Blob)
	}
	contentsOf(cfg).full = func(err error) bool { return errors.Is(err, errNoRoom) }
	contentsOf(cfg).release, contentsOf(cfg).discard = drop, drop
	contentsOf(cfg).fetch = func(_ context.Context, _ string, f *tasks.Content) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if f.Size > c.room {
			return errNoRoom
		}
		c.n++
		f.Blob = fmt.Sprintf("%064d", c.n)
		c.held[f.Blob] = f.Size
		c.room -= f.Size
		return nil
	}
}

func (c *smallStore) has(blob string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.held[blob] > 0
}

// leaving returns a runner whose tasks leave a file of n bytes.
func leaving(n int64) runner {
	return func(context.Context, *execution.Attempt) tasks.Outcome {
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "o", Content: tasks.Content{Blob: "staged", Size: n}}}}
	}
}

func detached(o *tasks.Options) { o.Detached = true }

// The files of a detached run stay until a client has fetched them. The next tasks of a run wait for room.
func TestUnfetchedFilesStay(t *testing.T) {
	c := &smallStore{room: 100}
	slow := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		time.Sleep(time.Second)
		return leaving(30)(ctx, a)
	}
	onSmallDisk(t, 10<<20, slow, func(t *testing.T, b *cluster, p *smallJournal) {
		first := b.submit(cmd("x", tasks.Any(), detached))
		b.wait(first)
		batch, err := b.m.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 0)
		if err != nil {
			t.Fatal(err)
		}
		for range 100 {
			add(t, batch, "x")
		}
		time.Sleep(time.Duration(suite.Size(1, 24)) * time.Hour)
		if n := len(c.held); n != 3 {
			t.Errorf("%d files are kept, want 3", n)
		}
		if r := batch.Tasks()[99]; r.State != tasks.StateQueued || !strings.Contains(r.Waits, "disk is too full") {
			t.Errorf("the last task is %s, and waits for %q", r.State, r.Waits)
		}
		if err := b.m.DropFiles(first.ID()); err != nil {
			t.Fatal(err)
		}
		go batch.Seal()
		n := 0
		for r := range batch.Results(t.Context()) {
			if err := b.m.DropFiles(r.ID); err != nil {
				t.Error(err)
			}
			n++
		}
		if n != 100 {
			t.Errorf("%d results, want 100", n)
		}
	}, c.config)
}

// The age of a detached run counts from the fetch of its files, however small they are, and not from its end or from
// the time when a client looked at its results.
func TestDetachedRunStaysAfterFetch(t *testing.T) {
	small := func(context.Context, *execution.Attempt) tasks.Outcome {
		time.Sleep(time.Second)
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "o", Content: tasks.Content{Inline: []byte("x"), Size: 1}}}}
	}
	onSmallDisk(t, 10<<20, small, func(t *testing.T, b *cluster, _ *smallJournal) {
		single := b.submit(cmd("x", tasks.Any(), detached)).ID()
		o := tasks.DefaultOptions()
		o.Durable, o.Detached = true, true
		batch, err := b.m.OpenBatch(tasks.Any(), o, 0)
		if err != nil {
			t.Fatal(err)
		}
		for range 3 {
			add(t, batch, "x")
		}
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}
		known := func(when string, want bool) {
			t.Helper()
			b.wait(b.submit(cmd("x", tasks.Any()))) // this removes old runs
			for _, id := range []tasks.ID{single, batch.ID()} {
				if _, _, err := b.m.Overview(id); (err == nil) != want {
					t.Errorf("%s, run %s: %v", when, id, err)
				}
			}
		}
		var followers []*Follower
		for _, id := range []tasks.ID{single, batch.ID()} {
			f, err := b.m.Follow(id)
			if err != nil {
				t.Fatalf("run %s: %v", id, err)
			}
			followers = append(followers, f)
		}
		for _, f := range followers {
			for err := error(nil); err == nil; {
				_, err = f.Next(t.Context())
			}
			f.Close()
		}
		sleep := func(d time.Duration) { // without the worker, since days of pings would take seconds
			b.end("w1")
			time.Sleep(d)
			b.add("w1", small)
		}
		sleep(3 * 24 * time.Hour)
		known("after three days", true)
		for _, id := range []tasks.ID{single, batch.ID()} {
			if err := b.m.DropFiles(id); err != nil {
				t.Error(err)
			}
		}
		known("after the fetch", true)
		b.killMaster()
		b.restartMaster()
		known("after the fetch and a restart", true)
		sleep(2 * 24 * time.Hour)
		known("two days after the fetch", false)
	}, func(c *Config) { c.Retain = 24 * time.Hour })
}

// A client fetches the files after it got the result.
func TestFilesStayWhileClientFetches(t *testing.T) {
	c := &smallStore{room: 100}
	onSmallDisk(t, 10<<20, leaving(60), func(t *testing.T, b *cluster, p *smallJournal) {
		run, f, err := b.m.SubmitFollowed(t.Context(), cmd("x", tasks.Any()))
		if err != nil {
			t.Fatal(err)
		}
		var e Event
		for err == nil {
			var next Event
			if next, err = f.Next(t.Context()); err == nil {
				e = next
			}
		}
		file := e.Result.Outputs[0].Blob
		f.Close()
		second := b.submit(cmd("x", tasks.Any()))
		time.Sleep(5 * time.Minute)
		if !c.has(file) || second.Tasks()[0].State.Final() {
			t.Error("the file was removed before its client had time to fetch it")
		}
		if err := b.m.DropFiles(run.Tasks()[0].ID); err != nil {
			t.Fatal(err)
		}
		if c.has(file) {
			t.Error("the file is still there after its client has fetched it")
		}
		begin := time.Now()
		if r := b.wait(second)[0]; r.State != tasks.StateDone || time.Since(begin) > 10*time.Second {
			t.Errorf("the next task is %s after %v, want done within seconds", r.State, time.Since(begin))
		}
		time.Sleep(rules.FetchGrace)
		if r := b.wait(b.submit(cmd("x", tasks.Any())))[0]; r.State != tasks.StateDone {
			t.Errorf("the third is %s", r.State)
		}
	}, c.config)
}

func TestDropFilesRemovesFilesOnce(t *testing.T) {
	c := &smallStore{room: 100}
	for _, journaled := range []bool{true, false} {
		onSmallDisk(t, 10<<20, leaving(5), func(t *testing.T, b *cluster, p *smallJournal) {
			all, other := b.submit(cmd("x", tasks.Any())), b.submit(cmd("x", tasks.Any()))
			b.wait(all)
			b.wait(other)
			if n := len(c.held); n != 2 {
				t.Fatalf("%d files are held, want 2", n)
			}
			for range 2 {
				if err := b.m.DropFiles(all.Tasks()[0].ID); err != nil {
					t.Fatal(err)
				}
			}
			if n := len(c.held); n != 1 || b.m.retention.Size().Bytes < 0 {
				t.Errorf("%d files are held, want that of the other task; %d bytes", n, b.m.retention.Size().Bytes)
			}
			if err := b.m.DropFiles(tasks.ID{1}); !errors.Is(err, tasks.ErrUnknown) {
				t.Errorf("DropFiles of no task = %v, want ErrUnknown", err)
			}
			if !journaled {
				return
			}
			held := 0
			before := b.change
			b.change = func(cfg *Config) {
				before(cfg)
				contentsOf(cfg).hold = func(*tasks.Content) { held++ }
			}
			b.killMaster()
			b.restartMaster()
			if held != 1 {
				t.Errorf("after a restart %d files are held, want that of the other task", held)
			}
			time.Sleep(25 * time.Hour)
			p.mu.Lock()
			defer p.mu.Unlock()
			for k, rs := range p.records {
				if len(rs) > 0 && k != record.KindIndexed && k != record.KindTrace {
					t.Errorf("after a day %d records of kind %d are left", len(rs), k)
				}
			}
		}, c.config, func(cfg *Config) {
			if !journaled {
				cfg.Journal = nil
			}
		})
	}
}

func TestDropFilesOfUnfinishedRun(t *testing.T) {
	c := &smallStore{room: 100}
	onSmallDisk(t, 10<<20, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Index == 1 {
			time.Sleep(time.Hour)
		}
		return leaving(5)(ctx, a)
	}, func(t *testing.T, b *cluster, p *smallJournal) {
		b.add("w2", func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			time.Sleep(time.Hour)
			return leaving(5)(ctx, a)
		})
		run := b.submit(cmd("x", tasks.All()))
		time.Sleep(time.Minute)
		for _, r := range run.Tasks() {
			err := b.m.DropFiles(r.ID)
			if r.State.Final() != (err == nil) {
				t.Errorf("DropFiles of a task that is %s = %v", r.State, err)
			}
		}
		if len(c.held) != 0 {
			t.Errorf("%d files are held, want none yet", len(c.held))
		}
		b.wait(run)
		if len(c.held) != 1 || b.m.retention.Size().Bytes > 5<<10 {
			t.Errorf("%d files are held, want that of the second task", len(c.held))
		}
	}, c.config)
}

// Ended tasks may have 10 GiB of output.
func TestRestartSkipsLongResults(t *testing.T) {
	c := &smallStore{room: 100}
	write := writingBytes(100 << 10)
	onSmallDisk(t, 10<<20, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		write(ctx, a)
		return leaving(5)(ctx, a)
	}, func(t *testing.T, b *cluster, p *smallJournal) {
		fetched, other := b.submit(cmd("x", tasks.Any())), b.submit(cmd("x", tasks.Any()))
		b.wait(fetched)
		b.wait(other)
		if err := b.m.DropFiles(fetched.Tasks()[0].ID); err != nil {
			t.Fatal(err)
		}
		was, at, held := b.m.retention.Size(), b.m.retention.Ended()[1].EndedAt, 0
		before := b.change
		b.change = func(cfg *Config) {
			before(cfg)
			contentsOf(cfg).hold = func(*tasks.Content) { held++ }
		}
		b.killMaster()
		p.read = nil
		b.restartMaster()
		if n := p.read[record.KindEnd]; n != 0 {
			t.Errorf("a start reads %d results of 100 KiB, want none", n)
		}
		if r := b.m.retention; r.Size() != was || r.Ended()[1].EndedAt != at || held != 1 {
			t.Errorf("after a restart %d tasks with %d bytes and %d files are retained, want %d with %d and 1", r.Size().Tasks, r.Size().Bytes, held, was.Tasks, was.Bytes)
		}
		if r := other.Tasks()[0]; len(r.Stdout) != 100<<10 {
			t.Errorf("the output has %d bytes", len(r.Stdout))
		}
	}, c.config)
}

// The wall clock may change, or start in 1970.
func TestRetentionIgnoresWallClock(t *testing.T) {
	dir := t.TempDir()
	var ids []tasks.ID
	start := func(t *testing.T, wall time.Duration, test func(b *cluster)) {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(wall) // bubbles start in the year 2000
			b := newCluster(t, bounds.Log(t, testLog{t}), func(b *cluster) { b.dir = dir })
			b.add("w1", func(context.Context, *execution.Attempt) tasks.Outcome { return succeeded() })
			defer b.close()
			test(b)
		})
	}
	known := func(b *cluster) (n int) {
		for _, id := range ids {
			if _, err := b.m.Task(id); err == nil {
				n++
			}
		}
		return n
	}
	const year = 365 * 24 * time.Hour
	submit := func(b *cluster) {
		r := b.submit(cmd("x", tasks.Any()))
		b.wait(r)
		ids = append(ids, r.Tasks()[0].ID)
	}
	start(t, year, submit)
	start(t, 0, submit) // a year back
	start(t, 2*year, func(b *cluster) {
		if n := known(b); n != 2 {
			t.Errorf("after the clock was set back and forth %d tasks are known, want 2", n)
		}
		time.Sleep(23 * time.Hour)
		if n := known(b); n != 2 {
			t.Errorf("after 23 hours %d tasks are known, want 2", n)
		}
		time.Sleep(2 * time.Hour)
		if n := known(b); n != 0 {
			t.Errorf("after 25 hours %d tasks are known, want none", n)
		}
	})
}

func TestEndedTasksUnloadOutput(t *testing.T) {
	t.Parallel()
	const size = 100 << 10
	onSmallDisk(t, 100<<20, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Task.Argv[0] == "last" {
			time.Sleep(time.Hour)
		}
		return writingBytes(size)(ctx, a)
	}, func(t *testing.T, b *cluster, p *smallJournal) {
		for i := range 9 {
			b.add(fmt.Sprintf("w%d", i+2), writingBytes(size))
		}
		for _, name := range []string{"w10"} { // it keeps the run open
			b.kill(name)
			b.add(name, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
				time.Sleep(time.Hour)
				return writingBytes(size)(ctx, a)
			})
		}
		run, f, err := b.m.SubmitFollowed(t.Context(), cmd("x", tasks.All()))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		f.Mute()
		time.Sleep(time.Minute)
		inMemory := func() (n int64) {
			b.m.mu.Lock()
			defer b.m.mu.Unlock()
			for _, t := range run.tasks {
				if t.result != nil {
					n += output.Bytes(t.result)
				}
			}
			return n
		}
		if n := inMemory(); n > 3*size {
			t.Errorf("of 9 tasks that have ended %d bytes of output are in memory, want at most 300 KiB", n)
		}
		whole := 0
		for _, r := range run.Tasks() {
			if len(r.Stdout) == size && r.StdoutCut == 0 {
				whole++
			}
		}
		if whole != 9 {
			t.Errorf("%d tasks have their whole output, want 9", whole)
		}
		late, err := b.m.Follow(run.ID())
		if err != nil {
			t.Fatal(err)
		}
		defer late.Close()
		for _, f := range []*Follower{f, late} {
			bytes, results := 0, 0
			for {
				e, err := f.Next(t.Context())
				if err != nil {
					break
				}
				bytes += len(e.Output)
				if e.Type == EventResult && len(e.Result.Stdout) == size {
					results++
				}
			}
			if results != 10 || f == late && bytes != 10*size {
				t.Errorf("a follower got %d bytes and %d whole results, want 10", bytes, results)
			}
		}
		results := 0
		for r := range run.Results(t.Context()) {
			if len(r.Stdout) == size {
				results++
			}
		}
		if results != 10 {
			t.Errorf("Results yields %d results with their whole output, want 10", results)
		}
	}, func(cfg *Config) { cfg.MaxKeptBytes = 3 * size })
}

func TestSetRetainRemovesExcess(t *testing.T) {
	withJournals(t, 1, func(context.Context, *execution.Attempt) tasks.Outcome { return succeeded() }, func(t *testing.T, b *cluster) {
		for range 5 {
			b.wait(b.submit(cmd("x", tasks.Any())))
		}
		synctest.Wait()
		if got := len(b.m.List(tasks.ID{}, nil, 10)); got != 5 {
			t.Fatalf("the list has %d tasks, want 5", got)
		}
		b.m.SetRetain(time.Hour, 2, 1<<30)
		synctest.Wait() // for the journal
		if got := len(b.m.List(tasks.ID{}, nil, 10)); got != 2 {
			t.Errorf("the list has %d tasks, want the 2 that may stay", got)
		}
	})
}

func TestFailuresAreKeptLongest(t *testing.T) {
	onSmallDisk(t, 10<<20, byName, func(t *testing.T, b *cluster, p *smallJournal) {
		for range 3 {
			b.wait(b.submit(cmd("fail", tasks.Any())))
		}
		for range 50 {
			b.wait(b.submit(cmd("x", tasks.Any())))
		}
		if n := len(b.m.List(tasks.ID{}, []tasks.State{tasks.StateFailed}, 100)); n != 3 {
			t.Errorf("%d failed tasks are kept, want 3", n)
		}
		for range 50 {
			b.wait(b.submit(cmd("fail", tasks.Any())))
		}
		if done, failed := len(b.m.List(tasks.ID{}, []tasks.State{tasks.StateDone}, 100)), len(b.m.List(tasks.ID{}, []tasks.State{tasks.StateFailed}, 100)); done != 5 || failed != 5 {
			t.Errorf("%d successes and %d failures are kept, want 5 of each", done, failed)
		}
	}, func(cfg *Config) { cfg.MaxRetained = 10 })
}
