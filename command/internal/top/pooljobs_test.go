package top

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gdamore/tcell/v3"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/apitest"
)

// sharedPool shows a job of another agent, and then one of its own with the given id.
func sharedPool(own tasks.ID) *model {
	m := busyPool()
	m.handleKey("o", noon)
	m.pool.store(&api.PoolJobs{
		Jobs: []api.PoolJob{
			{Agent: "n2", Owner: "ann@n2", Name: "train\x1b", Slots: 6, Running: 3, Waiting: 120, QueuedAt: *ago(time.Hour)},
			{ID: own, Agent: "n1", Owner: "bob@n1", Command: "backup /data", Waiting: 1, Wait: tasks.WaitHeld, QueuedAt: *ago(time.Minute)},
		},
		Silent: []string{"n7"},
	}, nil, noon)
	return m
}

func pressKeys(m *model, keys ...string) {
	for _, k := range keys {
		m.handleKey(k, noon)
	}
}

func wantOnScreen(t *testing.T, m *model, texts ...string) {
	t.Helper()
	s := newScreen(80, 24)
	m.draw(s, noon)

	for _, want := range texts {
		if !strings.Contains(s.String(), want) {
			t.Errorf("the screen lacks %q:\n%s", want, s)
		}
	}
}

func TestPoolJobsNameOwnersAndMissingAgents(t *testing.T) {
	wantOnScreen(t, sharedPool(id(2, 0)),
		"2 unfinished jobs at 12:00:00: ann@n2 uses 6",
		"didn't respond: n7",
		`>ann@n2      6      120  1h00m  train\x1b`,
		" bob@n1      0        1  1m00s  backup /data (held)",
	)
}

func TestPoolJobsFitTheLeastScreen(t *testing.T) {
	m := sharedPool(id(2, 0))
	m.pool.warnings = slices.Repeat([]string{strings.Repeat("host, ", 40)}, 2)

	s := newScreen(leastWidth, leastHeight)
	m.draw(s, noon)
	if !strings.Contains(s.String(), ">ann@n2") {
		t.Errorf("the screen lacks the first job:\n%s", s)
	}
}

func TestPoolJobsExplainErrors(t *testing.T) {
	for want, err := range map[string]error{
		"only a worker token": api.ErrWorkerToken,
		"jobs: broken":        errors.New("broken"),
	} {
		m := sharedPool(id(2, 0))
		m.pool.store(&api.PoolJobs{}, err, noon)
		pressKeys(m, "Down", "Enter")
		wantOnScreen(t, m, want, "no unfinished jobs found")
	}
}

func TestOnlyPoolJobsWithAnIDOpen(t *testing.T) {
	backup := busyPool().lists[paneRuns].rows[1].(*run)

	for _, own := range []tasks.ID{backup.Run, backup.singleTask().ID} {
		m := sharedPool(own)
		pressKeys(m, "Enter")
		wantOnScreen(t, m, "can't open this job here", "WAITING")

		pressKeys(m, "Down", "Enter")
		wantOnScreen(t, m, ">queued", "1 job /"+own.Short())
	}
}

func TestKeysOfPoolJobsSpareTheHiddenPanes(t *testing.T) {
	m := sharedPool(id(2, 0))
	pressKeys(m, "h", "p", "c")
	if m.ask != nil || m.prompt != nil || len(m.wishes) > 0 {
		t.Error("a key has acted on a hidden run")
	}

	pressKeys(m, "/", "b", "o", "Enter")
	wantOnScreen(t, m, ">bob@n1", "/bo")
	pressKeys(m, "Esc")
	wantOnScreen(t, m, "train")
	pressKeys(m, "Esc")
	wantOnScreen(t, m, "2 jobs")
}

func TestPoolJobsAreRequestedLessOftenInALargePool(t *testing.T) {
	for members, pause := range map[int]time.Duration{2: 10 * time.Second, 1000: 100 * time.Second} {
		m := sharedPool(id(2, 0))
		m.lists[paneMembers].unfiltered = make([]row, members)

		due := noon.Add(pause)
		if m.poolJobsDue(due.Add(-time.Second)) || !m.poolJobsDue(due) {
			t.Errorf("the pause with %d members is not %v", members, pause)
		}
	}
}

func TestPoolJobsAreRequestedOnlyWhileVisibleAndBlockNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var forJobs, forMembers atomic.Int32
		agent := server.NewHandler(slowPool{apitest.NewDurable(t, nil), &forJobs}, server.Options{})
		c := client.ForHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/members" {
				forMembers.Add(1)
			}
			agent.ServeHTTP(w, r)
		}))

		s := &fakeScreen{events: make(chan tcell.Event)}
		defer close(s.events)
		go Watch(t.Context(), Config{Screen: s, Connect: func() (*client.Client, error) { return c, nil }})

		for _, step := range []struct {
			name, key string
			want      int32
		}{
			{"the panes", "x", 0},
			{"the view", "o", 1},
			{"the help above it", "?", 0},
			{"the view again", "x", 1},
			{"the panes again", "o", 0},
		} {
			s.events <- tcell.NewEventKey(tcell.KeyRune, step.key, tcell.ModNone)
			time.Sleep(30 * time.Second)

			if got := forJobs.Swap(0); got != step.want {
				t.Errorf("%s: %d requests for the jobs, want %d", step.name, got, step.want)
			}
			if got := forMembers.Swap(0); step.want > 0 && got < 10 {
				t.Errorf("%s: %d requests for the members, want at least 10", step.name, got)
			}
		}
	})
}

// slowPool is a backend that takes 40 seconds to list the pool's jobs.
type slowPool struct {
	*apitest.Backend
	requests *atomic.Int32
}

func (p slowPool) PoolJobs(context.Context) (api.PoolJobs, error) {
	p.requests.Add(1)
	time.Sleep(40 * time.Second)
	return api.PoolJobs{}, nil
}
