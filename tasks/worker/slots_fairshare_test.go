package worker

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

// stopwatch runs tasks that sleep for the time in their argument, and adds up the seconds of each master.
type stopwatch struct {
	mu      sync.Mutex
	seconds map[string]float64
}

func (s *stopwatch) run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	d, _ := time.ParseDuration(a.Task.Argv[0])
	select {
	case <-time.After(d):
	case <-ctx.Done():
		return tasks.Outcome{Code: tasks.Cancelled}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.seconds[a.Caller] += d.Seconds()
	return tasks.Outcome{}
}

// percent returns the part of master b since the last call.
func (s *stopwatch) percent() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer clear(s.seconds)
	return int(100 * s.seconds["b"] / (s.seconds["a"] + s.seconds["b"]))
}

func sleeping(d string) func(*wire.Offer) {
	return func(o *wire.Offer) {
		o.Spec = wire.AppendTask(nil, &tasks.Task{Kind: tasks.Command, Argv: []string{d}})
	}
}

// The second master comes late, and gets no credit for that.
func TestLongAndShortTasksHoldEqualSlots(t *testing.T) {
	for slots := 1; slots <= 4; slots++ {
		s := &stopwatch{seconds: map[string]float64{}}
		inRig(t, slots, running(s.run), func(t *testing.T, r *rig) {
			a, _ := r.link("a")
			for n := range uint32(200) {
				offer(a, "a", n+1, sleeping("10s"))
			}
			time.Sleep(205 * time.Second)
			s.percent()

			b, _ := r.link("b")
			for n := range uint32(2000) {
				offer(b, "b", n+1, sleeping("500ms"))
			}
			time.Sleep(200 * time.Second)

			if got := s.percent(); got < 44 || got > 56 {
				t.Errorf("%d slots: the short tasks held %d %%, want about half", slots, got)
			}
		})
	}
}

func TestWideAttemptStartsBesideOwnerWithFewerSlots(t *testing.T) {
	s := &stopwatch{seconds: map[string]float64{}}
	inRig(t, 4, running(s.run), func(t *testing.T, r *rig) {
		a, h := r.link("a")
		offer(a, "a", 1, sleeping("1h"))
		h.take()

		b, _ := r.link("b")
		for n := range uint32(100) {
			offer(b, "b", n+1, sleeping("1s"))
		}
		h.take()

		offer(a, "a", 2, sleeping("1s"), func(o *wire.Offer) { o.Slots = 3 })
		time.Sleep(5 * time.Second)
		if got := h.take(); !strings.Contains(got, "result 2") {
			t.Errorf("the master heard %q, want the result of the wide attempt", got)
		}
	})
}

func TestPriorityOrdersOnlyTheAttemptsOfOneMaster(t *testing.T) {
	var started []uint32
	record := func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		started = append(started, a.N) // the worker has one slot
		time.Sleep(time.Second)
		return tasks.Outcome{}
	}
	priority := func(p int16) func(*wire.Offer) { return func(o *wire.Offer) { o.Priority = p } }

	inRig(t, 1, running(record), func(t *testing.T, r *rig) {
		a, heardA := r.link("a")
		b, heardB := r.link("b")
		for n := range uint32(3) {
			offer(a, "a", n+1)
		}
		heardA.take()
		offer(b, "b", 11)
		offer(b, "b", 12)
		heardB.take()

		offer(a, "a", 4, priority(5))
		offer(a, "a", 5, priority(10))
		offer(a, "a", 6, priority(5))
		time.Sleep(time.Minute)
		heardA.take()

		// The two masters still take turns.
		if want := []uint32{1, 11, 5, 12, 4, 6, 2, 3}; !slices.Equal(started, want) {
			t.Errorf("attempts started in the order %v, want %v", started, want)
		}
	})
}
