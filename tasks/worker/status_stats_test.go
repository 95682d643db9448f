package worker

import (
	"context"
	"log"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

// logged keeps the lines of a log about attempts that have ended.
type logged struct {
	mu    sync.Mutex
	lines []string
}

func (l *logged) Write(p []byte) (int, error) {
	if s := string(p); strings.Contains(s, "attempt ended") {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.lines = append(l.lines, strings.TrimSpace(s))
	}
	return len(p), nil
}

// offerTask offers the n-th attempt of master "a", with the given task.
func offerTask(l *wire.Link, n uint32, t *tasks.Task) {
	offer(l, "a", n, func(o *wire.Offer) { o.Spec = wire.AppendTask(nil, t) })
}

func TestEndedAttemptsAreLoggedWithoutEnvironment(t *testing.T) {
	var said logged
	ends := map[uint32]tasks.Outcome{
		1: {},
		2: {Code: tasks.Exit, Exit: 3},
		3: {Code: tasks.Signalled, Signal: "SIGKILL", Exit: 137},
		4: {Code: tasks.NotFound, Exit: 127, Fault: tasks.FaultStart},
		5: {},
		6: {},
	}
	inRig(t, 1, func(c *Config) {
		c.Logger, c.User = log.New(&said, "", 0), "nobody"
		run := runFunc(func(_ context.Context, a *execution.Attempt) tasks.Outcome {
			time.Sleep(1500 * time.Millisecond) // of the bubble
			return ends[a.N]
		})
		c.Runners = map[tasks.Kind]Runner{tasks.Command: run, tasks.JS: run, tasks.Function: run}
	}, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		for n := range uint32(4) {
			offerTask(l, n+1, &tasks.Task{Kind: tasks.Command, Argv: []string{"make", "a b"}, Env: map[string]string{"TOKEN": "hidden"}, Added: tasks.Added{By: "ann"}})
		}
		offerTask(l, 5, &tasks.Task{Kind: tasks.JS, Source: "function(){\nreturn 1}"})
		offerTask(l, 6, &tasks.Task{Kind: tasks.Function, Name: "f"})
		time.Sleep(time.Minute) // of the bubble
		h.take()
		id := key("a", 1).Task.String()
		start := func(n string) string {
			return "[INFO] worker: attempt ended: task=" + id + " attempt=" + n + ` node=a name="a" by=`
		}
		command := `"ann" kind=command command="make 'a b'" user="nobody" took=1.5s reason=`
		want := []string{
			start("1") + command + "ok exit=0",
			start("2") + command + "exit exit=3",
			start("3") + command + "signal signal=SIGKILL",
			start("4") + command + "not_found exit=127",
			start("5") + `"" kind=js command="function(){ return 1}" user="nobody" took=1.5s reason=ok`,
		}
		said.mu.Lock()
		defer said.mu.Unlock()
		if !slices.Equal(said.lines, want) {
			t.Errorf("the log has\n%s\nwant\n%s", strings.Join(said.lines, "\n"), strings.Join(want, "\n"))
		}
	})
}

func TestStatsCountRunTimesByKindAndCode(t *testing.T) {
	inRig(t, 1, func(c *Config) {
		c.MaxQueued = 2
		c.Runners[tasks.Command] = runFunc(func(_ context.Context, a *execution.Attempt) tasks.Outcome {
			a.Stdout.Write([]byte("hello"))
			time.Sleep(time.Duration(a.N) * time.Second) // of the bubble
			return tasks.Outcome{Code: map[uint32]tasks.Code{3: tasks.Failed}[a.N]}
		})
	}, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		for n := range uint32(4) { // the last one finds the queue full
			offer(l, "a", n+1)
		}
		time.Sleep(time.Minute) // of the bubble
		h.take()
		s := r.w.Stats()
		ok, failed := s.Ran[Ending{tasks.Command, tasks.OK}], s.Ran[Ending{tasks.Command, tasks.Failed}]
		if ok.Count() != 2 || ok.Seconds() != 3 || failed.Count() != 1 || failed.Seconds() != 3 || len(s.Ran) != 2 {
			t.Errorf("Stats().Ran = %+v, want 2 successes that took 3s and one failure that took 3s", s.Ran)
		}
		if s.Rejected[tasks.Busy] != 1 || s.OutputBytes != 15 {
			t.Errorf("Stats() has %d rejected as busy and %d bytes of output, want 1 and 15", s.Rejected[tasks.Busy], s.OutputBytes)
		}
	})
}
