package master

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// story is one task with two silent workers and a slow journal. A test plays the events.
type story struct {
	*cluster
	task *task
}

// storyEvents has what may happen to the task. The messages concern its oldest open attempt.
var storyEvents = map[string]func(s *story){
	"write":  func(*story) { time.Sleep(100 * time.Millisecond) },
	"store":  func(s *story) { time.Sleep(30 * time.Millisecond) }, // one write
	"wait":   func(*story) { time.Sleep(3 * time.Minute) },
	"accept": func(s *story) { l, k := s.oldest(); s.m.Accept(l, k, false) },
	"start":  func(s *story) { s.m.Started(s.oldest()) },
	"return": func(s *story) { l, k := s.oldest(); s.m.GivenBack(l, []wire.Key{k}) },
	"forget": func(s *story) { l, k := s.oldest(); s.m.State(l, []wire.AttemptState{{Key: k, State: wire.Unknown}}) },
	"finish": func(s *story) { l, k := s.oldest(); s.m.Result(l, k, &tasks.Outcome{}) },
	"fail":   func(s *story) { l, k := s.oldest(); s.m.Result(l, k, &tasks.Outcome{Code: tasks.Exit, Exit: 1}) },
	"cancel": func(s *story) { s.task.run.Cancel(tasks.StopCancel) },
	"hold":   func(s *story) { s.changeRun(s.task.run.id, holding(true)) },
	"hedge":  func(s *story) { s.m.after(0, s.task.queueEntry) },
	"close":  func(s *story) { s.m.Close() },
	"unlink": func(s *story) { s.m.after(0, func() { s.task.worker().link = nil }) },
}

func (s *story) oldest() (l *wire.Link, k wire.Key) {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()

	for a := range s.task.attempts {
		l, k = a.worker().link, a.key()
	}
	return l, k
}

func (s *story) position() string {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()

	return fmt.Sprintf("%v/%v", s.task.phase, s.task.Step)
}

// Other tests reach these transitions only by chance. TestMain fails if no test uses a row of the tables.
func TestRareTransitions(t *testing.T) {
	plain := func(*tasks.Options) {}
	once := func(o *tasks.Options) { o.Attempts = 1 }
	retried := func(o *tasks.Options) { o.Retry, o.RetryWait = 1, time.Minute }

	for _, c := range []struct {
		options      func(*tasks.Options)
		events, want string
	}{
		{plain, "cancel", "ending/none"},
		{plain, "cancel write", "ended/none"},
		{plain, "store cancel", "ending/none"},
		{plain, "store unlink store", "queued/assigned"},
		{plain, "write accept start", "running/started"},
		{plain, "write accept finish", "ending/ending"},
		{plain, "write accept hold return", "blocked/none"},
		{plain, "write start hedge write forget", "sent/offered"},
		{retried, "write start fail hold wait", "blocked/none"},
		{once, "write accept", "sent/granting"},
		{once, "write accept return", "sent/granting"},
		{once, "write accept forget", "queued/recording"},
		{once, "write accept close", "sent/accepted"},
		{once, "write accept start", "running/started"},
		{once, "write accept finish", "ending/ending"},
		{once, "write accept write finish", "ending/ending"},
	} {
		t.Run(c.events, func(t *testing.T) {
			withStory(t, c.options, func(t *testing.T, s *story) {
				for event := range strings.FieldsSeq(c.events) {
					storyEvents[event](s)
					synctest.Wait()
				}

				if got := s.position(); got != c.want {
					t.Errorf("phase and step = %s, want %s", got, c.want)
				}
			})
		})
	}
}

// withStory calls test while the journal writes the submission.
func withStory(t *testing.T, options func(*tasks.Options), test func(*testing.T, *story)) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		slow, stop := slowJournal(b.journal)
		defer stop()
		b.m.cfg.Journal = slow

		for i := range 2 {
			n := &fakeWorker{id: nodeID(fmt.Sprint("w", i+2)), name: fmt.Sprint("w", i+1), ip: fmt.Sprint("10.0.0.", i+1)}
			n.hub = b.newHub(n.id, n.name, n.ip, wire.Config{Worker: n})
			defer n.hub.Close()

			b.m.Update(new(session).info(n, 1))
			if _, err := n.hub.Connect(t.Context(), nodeID("m")); err != nil {
				t.Fatal(err)
			}
		}

		go b.m.Submit(t.Context(), cmd("x", tasks.Any(), options))
		synctest.Wait()

		b.m.mu.Lock()
		s := &story{b, slices.Collect(maps.Values(b.m.tasks))[0]}
		b.m.mu.Unlock()

		test(t, s)
		b.m.Close()
		time.Sleep(time.Second) // for the last writes
	})
}

func TestStoppedTaskWithoutAttemptEndsAtRestart(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		id := b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Unmatched = true })).tasks[0].ID
		b.m.write(journal.Record{Kind: record.KindCancel, ID: id, Value: record.Encode(tasks.StopCancel)})
		b.m.syncJournal()

		b.killMaster()
		b.restartMaster()
		if r := b.awaitFinal([]tasks.ID{id})[0]; r.State != tasks.StateCancelled {
			t.Errorf("it is %s, want cancelled", r.State)
		}
	})
}
