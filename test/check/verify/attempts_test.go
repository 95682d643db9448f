package verify

import (
	"fmt"
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/test/check/histories"
)

// story writes the history of one task of m1. Each event takes a millisecond.
type story struct {
	material
	now     int64
	workers map[uint32]string // by attempt
	boots   map[string]int    // restarts, by node
}

var storyTask = tasks.ID{1}

// newStory starts the agents, and submits the task with the options of an event.
func newStory(options history.Event) *story {
	s := &story{workers: map[uint32]string{}, boots: map[string]int{}}
	for _, node := range []string{m1, w1, w2, w3, harness} {
		s.event(node, history.Event{Name: history.Booted, Slots: 2, Host: "host"})
	}
	s.event(m1, history.Event{Name: history.JournalOn})
	s.disk(history.TheTask, 0)

	options.Name = history.Submitted
	options.Task = storyTask
	options.Kind = tasks.Command
	s.event(m1, options)
	return s
}

func (s *story) event(node string, e history.Event) {
	s.now += ms
	e.Node, e.Boot = node, fmt.Sprint("b", s.boots[node])
	e.Mono, e.Wall = s.now, epoch+s.now
	s.events = append(s.events, e)
}

func (s *story) wait(seconds int64) { s.now += seconds * second }

func (s *story) disk(what history.What, n uint32) {
	s.event(m1, history.Event{Name: history.Journaled, Task: storyTask, N: n, What: what})
}

// note adds an event of the owner about an attempt.
func (s *story) note(name history.Name, n uint32) {
	s.event(m1, history.Event{Name: name, Task: storyTask, N: n, Worker: s.workers[n]})
}

func (s *story) word(what string, n uint32) {
	s.truth = append(s.truth, truthLine{task: storyTask, n: n, pid: int(n), what: what, at: epoch + s.now})
}

func (s *story) offer(n uint32, worker string) {
	s.workers[n] = worker
	s.disk(history.TheAttempt, n)
	s.note(history.Offered, n)
	s.note(history.Granted, n)
}

func (s *story) start(n uint32) {
	s.event(s.workers[n], history.Event{Name: history.Started, Task: storyTask, N: n, Slots: 1})
	s.word("start", n)
}

func (s *story) run(n uint32, worker string) {
	s.offer(n, worker)
	s.start(n)
	s.wait(1)
}

// finish ends an attempt at its worker with a code, which is empty for a success.
func (s *story) finish(n uint32, why string) {
	s.word("end", n)
	s.event(s.workers[n], history.Event{Name: history.Finished, Task: storyTask, N: n, Hash: fmt.Sprint(n), Why: why})
}

// report ends an attempt, and lets the owner receive its result.
func (s *story) report(n uint32, why string) {
	s.finish(n, why)
	s.event(m1, history.Event{Name: history.ResultReceived, Task: storyTask, N: n, Worker: s.workers[n], Hash: fmt.Sprint(n), Why: why})
}

func (s *story) end(state tasks.State, n uint32) {
	s.disk(history.TheEnd, n)
	s.event(m1, history.Event{Name: history.Ended, Task: storyTask, N: n, State: state, Hash: fmt.Sprint(n)})
}

// succeed ends the task with an attempt, and stops the others.
func (s *story) succeed(n uint32, others ...uint32) {
	s.report(n, "")
	s.end(tasks.StateDone, n)
	s.note(history.ResultAcked, n)
	for _, other := range others {
		s.stop(other)
	}
}

func (s *story) stop(n uint32) {
	s.event(s.workers[n], history.Event{Name: history.Revoked, Task: storyTask, N: n})
	s.finish(n, "cancelled")
}

// lose lets the owner give an attempt up, which ends without a result.
func (s *story) lose(n uint32) {
	s.cut(s.workers[n])
	s.event(m1, history.Event{Name: history.LeaseLost, Task: storyTask, N: n, What: history.ByOwner})
	s.disk(history.TheResult, n)
	s.stop(n)
	s.heal(s.workers[n])
}

func (s *story) cut(worker string) {
	s.event(harness, history.Event{Name: histories.Fault, What: histories.Cut, Peer: worker, To: w3})
	s.wait(5)
}

func (s *story) heal(worker string) {
	s.event(harness, history.Event{Name: histories.FaultOver, What: histories.Cut, Peer: worker, To: w3})
}

// runTwo runs attempt 1 on w1, and attempt 2 on w2 while w1 is cut off.
func (s *story) runTwo() {
	s.run(1, w1)
	s.cut(w1)
	s.note(history.Silent, 1)
	s.run(2, w2)
}

func (s *story) restartOwner() {
	s.boots[m1]++
	s.event(m1, history.Event{Name: history.Booted, Slots: 2, Host: "host"})
	s.event(m1, history.Event{Name: history.Recovered, Tasks: []tasks.ID{storyTask}})
	s.event(m1, history.Event{Name: history.JournalOn})
}

// failAfterLoss lets the owner give attempt 1 up and restart. Then the attempt fails, and the task is retried.
func (s *story) failAfterLoss(lossIsStored bool) {
	s.run(1, w1)
	s.cut(w1)
	s.event(m1, history.Event{Name: history.LeaseLost, Task: storyTask, N: 1, What: history.ByOwner})
	if lossIsStored {
		s.disk(history.TheResult, 1)
	}

	s.restartOwner()
	s.heal(w1)
	s.note(history.Reattached, 1)
	s.report(1, "exit")
	s.disk(history.TheResult, 1)

	s.run(2, w2)
	s.succeed(2)
}

func TestRulesOfOpenAttempts(t *testing.T) {
	plain := history.Event{Attempts: 3}
	twice := history.Event{Attempts: 2}
	hedged := history.Event{Attempts: 3, Hedge: true}
	once := history.Event{Attempts: 1, AtMostOnce: true}

	for _, c := range []struct {
		name       string
		options    history.Event
		tell       func(*story)
		want       []int
		duplicates int
	}{
		{"a late success counts", plain, func(s *story) {
			s.runTwo()
			s.heal(w1)
			s.wait(600)
			s.succeed(1, 2)
		}, nil, 1},
		{"a late success is acknowledged and dropped", plain, func(s *story) {
			s.runTwo()
			s.heal(w1)
			s.report(1, "")
			s.note(history.ResultAcked, 1)
			s.succeed(2)
		}, []int{12}, 1},
		{"the older attempt fails, and the newer one succeeds", plain, func(s *story) {
			s.runTwo()
			s.heal(w1)
			s.report(1, "exit")
			s.disk(history.TheResult, 1)
			s.note(history.ResultAcked, 1)
			s.succeed(2)
		}, nil, 1},
		{"the older attempt starts last", plain, func(s *story) {
			s.offer(1, w1)
			s.cut(w1)
			s.offer(2, w2)
			s.heal(w1)
			s.start(2)
			s.start(1)
			s.succeed(2, 1)
		}, nil, 1},
		{"a further attempt follows the fault of another worker", plain, func(s *story) {
			s.run(1, w1)
			s.cut(w2)
			s.heal(w2)
			s.run(2, w2)
			s.succeed(1, 2)
		}, []int{10}, 1},
		{"a third attempt starts beside one that answers", plain, func(s *story) {
			s.runTwo()
			s.heal(w1)
			s.run(3, w3)
			s.succeed(1, 2, 3)
		}, []int{10}, 2},
		{"a worker is silent without a known fault", plain, func(s *story) {
			s.run(1, w1)
			s.finish(1, "")
			s.note(history.Silent, 1)
			s.run(2, w2)
			s.succeed(2)
		}, nil, 1},

		{"the other attempt is stopped when its worker returns", plain, func(s *story) {
			s.runTwo()
			s.succeed(2)
			s.wait(600)
			s.heal(w1)
			s.wait(30)
			s.stop(1)
		}, nil, 1},
		{"the other attempt goes on when its worker returns", plain, func(s *story) {
			s.runTwo()
			s.succeed(2)
			s.heal(w1)
			s.wait(600)
			s.finish(1, "")
		}, []int{4}, 1},

		{"a failure waits for the other attempt", plain, func(s *story) {
			s.runTwo()
			s.report(2, "exit")
			s.heal(w1)
			s.report(1, "exit")
			s.end(tasks.StateFailed, 2)
		}, nil, 1},
		{"a failure ends the task beside an open attempt", plain, func(s *story) {
			s.runTwo()
			s.report(2, "exit")
			s.end(tasks.StateFailed, 2)
			s.heal(w1)
			s.stop(1)
		}, []int{21}, 1},

		{"a straggler is hedged", hedged, func(s *story) {
			s.run(1, w1)
			s.run(2, w2)
			s.succeed(2, 1)
		}, nil, 1},
		{"a straggler is hedged without the option", plain, func(s *story) {
			s.run(1, w1)
			s.run(2, w2)
			s.succeed(2, 1)
		}, []int{9, 10}, 1},
		{"a straggler is hedged twice", hedged, func(s *story) {
			s.run(1, w1)
			s.run(2, w2)
			s.run(3, w3)
			s.succeed(3, 1, 2)
		}, []int{9}, 2},
		{"a straggler is hedged on its own worker", hedged, func(s *story) {
			s.run(1, w1)
			s.run(2, w1)
			s.succeed(2, 1)
		}, []int{10}, 1},
		{"a straggler outlives its task", hedged, func(s *story) {
			s.run(1, w1)
			s.run(2, w2)
			s.succeed(2)
			s.wait(20)
			s.finish(1, "")
		}, []int{4}, 1},

		{"an attempt gets the task with its checkpoint", history.Event{Spec: "task"}, func(s *story) {
			s.run(1, w1)
			s.get(history.Offered).Spec = "task and checkpoint"
			s.get(history.Started).Spec = "task and checkpoint"
			s.succeed(1)
		}, nil, 0},
		{"an attempt gets the task without its checkpoint", history.Event{Spec: "task"}, func(s *story) {
			s.run(1, w1)
			s.get(history.Offered).Spec = "task and checkpoint"
			s.get(history.Started).Spec = "task"
			s.succeed(1)
		}, []int{17}, 0},
		{"an attempt with a checkpoint does not count", twice, func(s *story) {
			s.run(1, w1)
			s.note(history.Saved, 1)
			s.lose(1)
			s.run(2, w2)
			s.lose(2)
			s.run(3, w1)
			s.succeed(3)
		}, nil, 2},
		{"an attempt without a checkpoint does not count", twice, func(s *story) {
			s.run(1, w1)
			s.lose(1)
			s.run(2, w2)
			s.lose(2)
			s.run(3, w1)
			s.succeed(3)
		}, []int{21}, 2},
		{"a task is lost when its attempts are used up", twice, func(s *story) {
			s.run(1, w1)
			s.note(history.Saved, 1)
			s.lose(1)
			for n := uint32(2); n <= 3; n++ {
				s.run(n, w2)
				s.lose(n)
			}
			s.end(tasks.StateLost, 3)
		}, nil, 2},
		{"a task is lost because an attempt with a checkpoint counts", twice, func(s *story) {
			s.run(1, w1)
			s.note(history.Saved, 1)
			s.lose(1)
			s.run(2, w2)
			s.lose(2)
			s.end(tasks.StateLost, 2)
		}, []int{21}, 1},
		{"attempts on hosts that are taken back do not count", twice, func(s *story) {
			for n := uint32(1); n <= 2; n++ {
				s.run(n, w1)
				s.report(n, "lost")
				s.disk(history.TheResult, n)
			}
			s.run(3, w2)
			s.succeed(3)
		}, nil, 0},
		{"an at-most-once task starts again from its checkpoint", once, func(s *story) {
			s.run(1, w1)
			s.note(history.Saved, 1)
			s.lose(1)
			s.run(2, w2)
			s.succeed(2)
		}, []int{7}, 1},

		{"a restart undoes a loss that was not on disk", once, func(s *story) {
			s.failAfterLoss(false)
		}, nil, 0},
		{"a restart undoes a loss that was on disk", once, func(s *story) {
			s.failAfterLoss(true)
		}, []int{7}, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newStory(c.options)
			c.tell(s)
			for _, node := range []string{m1, w1, w2, w3} {
				s.event(node, history.Event{Name: history.Stopped})
			}

			r := check(t, &s.material)
			var got []int
			for invariant, n := range r.Broken {
				if n > 0 {
					got = append(got, invariant)
				}
			}
			if !slices.Equal(got, c.want) || r.Duplicates != c.duplicates {
				t.Errorf("the invariants %v are broken, with %d duplicates; want %v and %d\n%s", got, r.Duplicates, c.want, c.duplicates, r.text(t))
			}
		})
	}
}
