package master

import (
	"errors"
	"log"
	"math"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/store/journal"
)

// shortJournal is a smallJournal that reports a shortage.
type shortJournal struct {
	*smallJournal
	shortage    journal.Shortage
	maxRetained int64
}

func (j *shortJournal) Shortage([]journal.Record, int64) journal.Shortage { return j.shortage }
func (j *shortJournal) MaxRetainedBytes() int64                           { return j.maxRetained }

// removalLog counts the lines about removals.
type removalLog struct {
	mu    sync.Mutex
	lines int
}

func (l *removalLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines += strings.Count(string(line), "[WARN] tasks: removed ended jobs")
	return len(line), nil
}

// withEndedTasks runs a test after five tasks with 10 KiB of output each have ended.
func withEndedTasks(t *testing.T, j *shortJournal, test func(t *testing.T, b *cluster, l *removalLog)) {
	l := &removalLog{}
	onSmallDisk(t, 1<<20, writingBytes(10<<10), func(t *testing.T, b *cluster, _ *smallJournal) {
		for range 5 {
			b.wait(b.submit(cmd("x", tasks.Any())))
		}
		synctest.Wait()
		test(t, b, l)
	}, func(cfg *Config) {
		j.smallJournal = cfg.Journal.(*smallJournal)
		cfg.Journal = j
		cfg.Logger = log.New(l, "", 0)
	})
}

func TestTasksAreRemovedOnlyIfSubmissionThenFits(t *testing.T) {
	for _, c := range []struct {
		name     string
		shortage journal.Shortage
		removes  bool
	}{
		{"removal is enough", journal.Shortage{Bytes: 20 << 10}, true},
		{"removal is not enough", journal.Shortage{Bytes: 16 << 20}, false},
		{"records free no space for files", journal.Shortage{Bytes: 20 << 10, MinValueBytes: 64 << 10}, false},
		{"other hosts have room", journal.Shortage{Bytes: 20 << 10, Exempt: true}, false},
		{"there is room again", journal.Shortage{}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := &shortJournal{shortage: c.shortage, maxRetained: math.MaxInt64}
			withEndedTasks(t, j, func(t *testing.T, b *cluster, l *removalLog) {
				j.mu.Lock()
				j.room = 0
				j.mu.Unlock()

				_, err := b.m.Submit(t.Context(), cmd("x", tasks.Any()))
				time.Sleep(10 * time.Second)
				left := len(b.m.List(tasks.ID{}, nil, 100))
				if c.removes && (err != nil || l.lines != 1) {
					t.Errorf("Submit = %v, with %d lines about removals; want success and one line", err, l.lines)
				}
				if !c.removes && (!errors.Is(err, journal.ErrFull) || left != 5 || l.lines != 0) {
					t.Errorf("Submit = %v, %d tasks are left, %d lines about removals; want ErrFull, 5 and 0", err, left, l.lines)
				}
			})
		})
	}
}

func TestRecordsAreNotRemovedForEndsThatWait(t *testing.T) {
	j := &shortJournal{shortage: journal.Shortage{Bytes: 100}, maxRetained: math.MaxInt64}
	withEndedTasks(t, j, func(t *testing.T, b *cluster, _ *removalLog) {
		for _, cause := range []error{nil, syscall.ENOSPC} {
			if b.m.room.free(demand{endBytes: rules.Step, cause: cause}) {
				t.Errorf("tasks without files were removed after the error %v", cause)
			}
		}
	})
}

func TestRetentionStaysWithinLimitOfJournal(t *testing.T) {
	withEndedTasks(t, &shortJournal{maxRetained: 35 << 10}, func(t *testing.T, b *cluster, _ *removalLog) {
		if n := len(b.m.List(tasks.ID{}, nil, 100)); n != 3 {
			t.Errorf("of tasks with 10 KiB each %d are kept, want 3 within 35 KiB", n)
		}
	})
}
