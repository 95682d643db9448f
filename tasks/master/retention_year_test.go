package master

import (
	"context"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/uptime"
	"github.com/scagent/scagent/test/harness/suite"
)

const (
	oneDay = 24 * time.Hour

	yearDiskBytes   = 60 << 20
	yearRetainBytes = 16 << 20

	// yearSlack exceeds the time that a step takes.
	yearSlack = time.Hour
)

// year is a master on a small disk, with what its users expect of it.
type year struct {
	*cluster
	random *rand.Rand
	disk   *smallStore
	clock  *uptime.Clock

	skipped   atomic.Int64 // the time that the clocks have jumped
	fileBytes atomic.Int64 // of the next task
	lastRun   atomic.Pointer[tasks.ID]

	jobs []*yearJob
	seen map[string]int // how often each situation has occurred
}

// yearJob is an ended job. Each one has printed something.
type yearJob struct {
	run     *Run
	task    tasks.ID      // one of them
	file    tasks.Content // zero: it has none, or the loss was checked
	ageFrom time.Duration

	isDelivered  bool
	wasDelivered bool // at the last check
	isForgotten  bool
}

func (j *yearJob) isUnfetched() bool {
	return j.run.Options.Detached && j.file.Size > 0 && !j.isDelivered && !j.isForgotten
}

func TestYearOnSmallDiskKeepsRulesOfRetention(t *testing.T) {
	suite.Thorough(t)
	for seed := range uint64(suite.Size(1, 20)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			y := &year{random: rand.New(rand.NewPCG(seed, 0)), disk: &smallStore{room: yearDiskBytes}, seen: map[string]int{}}
			onSmallDisk(t, 4<<20, y.runTask, y.live, y.configure)
		})
	}
}

func (y *year) configure(cfg *Config) {
	y.disk.config(cfg)
	y.clock = uptime.New()

	cfg.Clock = y.clock
	cfg.Now = func() time.Time { return time.Now().Add(time.Duration(y.skipped.Load())) }
	cfg.RetainBytes = yearRetainBytes
	cfg.Logger = log.New(io.Discard, "", 0)
}

func (y *year) runTask(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	fmt.Fprint(a.Stdout, "result")
	if a.Task.Argv[0] == "scheduled" {
		id := a.ID
		y.lastRun.Store(&id)
	}

	if a.Task.Argv[0] == "file" {
		return leaving(y.fileBytes.Load())(ctx, a)
	}
	return succeeded()
}

func (y *year) live(t *testing.T, b *cluster, journal *smallJournal) {
	y.cluster = b
	y.submit(cmd("scheduled", tasks.Any(), hourly, func(o *tasks.Options) { o.Start.Every = "240h" }))

	for y.clock.Now() < 365*oneDay && !t.Failed() {
		for range y.random.IntN(6) {
			y.act()
		}
		y.skip(time.Duration(1+y.random.IntN(20)) * time.Hour)
		y.check()
	}

	for _, situation := range []string{"expired", "overdue", "forgotten", "waited", "lost delivered", "lost unread", "last run"} {
		if y.seen[situation] == 0 {
			t.Errorf("no job was in the situation %q: %v", situation, y.seen)
		}
	}

	y.skip(9 * oneDay)
	if files, runs := len(y.disk.held), len(journal.ids(record.KindRun)); files > 0 || runs > 3 {
		t.Errorf("%d files and %d runs are left, want only the schedule and its last runs", files, runs)
	}
	if n := len(journal.ids(record.KindNote)) + len(journal.ids(record.KindTrace)); n > 2 {
		t.Errorf("%d notes and traces are left, want only the traces of the last job and of the last sweep", n)
	}
}

// skip lets time pass without the timers that would run meanwhile.
func (y *year) skip(d time.Duration) {
	y.skipped.Add(int64(d))
	y.clock.Advance(y.clock.Now() + d)

	time.Sleep(auditInterval + time.Second)
	synctest.Wait()
}

func (y *year) act() {
	y.fileBytes.Store(1<<20 + y.random.Int64N(12<<20))

	switch n := y.random.IntN(8); {
	case n == 0 || len(y.jobs) == 0:
		y.await(y.sweep())
	case n <= 2:
		y.await(y.submit(cmd("file", tasks.Any(), detached)))
	case n <= 4: // its client leaves without the file
		y.await(y.submit(cmd("file", tasks.Any())))
	case n <= 6:
		y.fetch(y.anyJob())
	default:
		y.forget(y.anyJob())
	}
}

func (y *year) anyJob() *yearJob { return y.jobs[y.random.IntN(len(y.jobs))] }

func (y *year) must(err error) {
	y.t.Helper()
	if err != nil {
		y.t.Fatal(err)
	}
}

func (y *year) sweep() *Run {
	batch := openNumbers(y.t.(*testing.T), y.m, durableOptions(true), 5)
	y.must(batch.Commit())
	return batch.Run
}

// await waits for the end of a job. While the disk is full, the user fetches the oldest files.
func (y *year) await(r *Run) {
	time.Sleep(time.Second)
	for next := 0; r.summarize().Done == 0; next++ {
		if !y.m.Storage().IsFull || next == len(y.jobs) {
			y.t.Fatalf("a job waits: %+v; the storage is %+v", r.summarize(), y.m.Storage())
		}

		y.seen["waited"]++
		if y.fetch(y.jobs[next]) {
			time.Sleep(roomInterval + time.Second)
		}
	}

	j := &yearJob{run: r, ageFrom: y.clock.Now()}
	for result := range r.Results(y.t.Context()) {
		j.task = result.ID
		if len(result.Outputs) > 0 {
			j.file = result.Outputs[0].Content
		}
	}
	y.jobs = append(y.jobs, j)
}

func (y *year) fetch(j *yearJob) (hasFetched bool) {
	if j.isDelivered || !y.disk.has(j.file.Blob) {
		return false
	}

	if j.isUnfetched() {
		j.ageFrom = y.clock.Now()
	}
	j.isDelivered = true
	y.must(j.run.FilesDelivered(j.run.ID(), true))
	return true
}

func (y *year) forget(j *yearJob) {
	if r, err := y.m.Run(j.run.ID()); err == nil {
		y.must(r.Forget(y.t.Context(), ownership.Identity{}, true))
		j.isForgotten = true
		y.seen["forgotten"]++
	}
}

func (y *year) check() {
	y.jobs = slices.DeleteFunc(y.jobs, func(j *yearJob) bool { return !y.checkRecord(j) })
	y.checkBulk()

	if id := y.lastRun.Load(); id != nil {
		y.seen["last run"]++
		if _, err := y.m.Task(*id); err != nil {
			y.t.Errorf("the last run of the schedule is gone: %v", err)
		}
	}
}

// checkRecord checks that only its age or a user has removed a job.
func (y *year) checkRecord(j *yearJob) (exists bool) {
	age := y.clock.Now() - j.ageFrom
	limit := oneDay
	if j.run.Options.Detached {
		limit = 7 * oneDay
	}

	_, err := y.m.Run(j.run.ID())
	switch {
	case err != nil && !j.isForgotten && age < limit-yearSlack:
		y.t.Errorf("a job is gone after %v of %v", age, limit)
	case err != nil && y.disk.has(j.file.Blob):
		y.t.Error("a file has outlived its job")
	case err != nil:
		y.seen["expired"]++
	case j.isForgotten || age > limit+yearSlack:
		y.t.Errorf("a job exists after %v of %v; forgotten: %v", age, limit, j.isForgotten)
	case age > oneDay:
		y.seen["overdue"]++
		if task, err := y.m.Task(j.task); string(task.Stdout) != "result" {
			y.t.Errorf("after %v the output is %q, %v", age, task.Stdout, err)
		}
	}
	return err == nil
}

func (y *year) checkBulk() {
	var removableBytes int64
	var hasLostUnread, keepsDelivered bool

	for i, j := range y.jobs {
		switch {
		case j.file.Size == 0:
		case !y.disk.has(j.file.Blob):
			hasLostUnread = hasLostUnread || !j.isDelivered
			y.checkLoss(j)
		case !j.isUnfetched() && i < len(y.jobs)-1:
			removableBytes += j.file.Size
			keepsDelivered = keepsDelivered || j.wasDelivered
		}
		j.wasDelivered = j.isDelivered
	}

	if hasLostUnread && keepsDelivered {
		y.t.Error("an unread file has gone before a delivered one")
	}
	if removableBytes > yearRetainBytes {
		y.t.Errorf("files that may go take %d bytes, above the limit of %d", removableBytes, yearRetainBytes)
	}
}

func (y *year) checkLoss(j *yearJob) {
	switch {
	case j.isUnfetched():
		y.t.Errorf("an unfetched file is gone after %v", y.clock.Now()-j.ageFrom)
	case y.m.Removal(j.run.ID()) == nil:
		y.t.Error("a file is gone, and its job does not say why")
	case j.isDelivered:
		y.seen["lost delivered"]++
	default:
		y.seen["lost unread"]++
	}
	j.file = tasks.Content{}
}
