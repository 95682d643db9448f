package schedule

import (
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
)

type taskChange = func(*Task, *tasks.Submission)

// newHome returns idle workers. w0 is the submitter's host, and mounting lists those that can mount.
func newHome(slots []int, mounting ...int) *placed {
	b := newPlaced(slots...)
	b.workers[0].IsLocal = true
	for i, w := range b.workers {
		w.Info.Kinds = append(w.Info.Kinds, tasks.Python)
		w.Info.Interpreters = []string{"python3"}
		if slices.Contains(mounting, i) {
			w.Info.Images = "linux/amd64"
		}
	}
	return b
}

func withBuildFile(_ *Task, s *tasks.Submission) { project.SetPathStoredIn(&s.Task, "CMakeCache.txt") }

func TestPlaceOfLoneTask(t *testing.T) {
	pathInCommand := func(_ *Task, s *tasks.Submission) { s.Task.Argv = []string{"/home/me/p/run"} }
	preferLaptop := func(_ *Task, s *tasks.Submission) { s.Target.Prefer = `name == "w0"` }
	fromW1 := func(_ *Task, s *tasks.Submission) { s.Options.From = "w1" }

	for _, c := range []struct {
		name            string
		slots, mounting []int
		changes         []taskChange
		holder          string
		want            string
		passedOver      string
	}{
		{name: "larger host", slots: []int{2, 8, 4}, want: "w1"},
		{name: "larger host in a large pool", slots: append(slices.Repeat([]int{2}, 40), 8), want: "w40"},
		{name: "own host is larger", slots: []int{8, 2}, want: "w0"},
		{name: "tie", slots: []int{4, 4}, want: "w1"},
		{name: "tie with keepers", slots: []int{4, 4}, changes: []taskChange{fromW1}, want: "w0"},
		{name: "-prefer", slots: []int{2, 8}, changes: []taskChange{preferLaptop}, want: "w0"},
		{name: "only own host mounts", slots: []int{2, 8}, mounting: []int{0}, changes: []taskChange{inProject}, want: "w1"},
		{name: "mounts rank other hosts", slots: []int{2, 8, 4}, mounting: []int{2}, changes: []taskChange{inProject}, want: "w2"},
		{name: "tiny host mounts", slots: []int{2, 8, 1}, mounting: []int{0, 2}, changes: []taskChange{inProject}, want: "w1"},
		{name: "build file", slots: []int{2, 8}, mounting: []int{0}, changes: []taskChange{inProject, withBuildFile}, want: "w0", passedOver: "w1"},
		{name: "path in command", slots: []int{2, 8}, mounting: []int{0}, changes: []taskChange{inProject, pathInCommand}, want: "w0", passedOver: "w1"},
		{name: "build file, both mount", slots: []int{2, 8}, mounting: []int{0, 1}, changes: []taskChange{inProject, withBuildFile}, want: "w1"},
		{name: "build file, own host is larger", slots: []int{8, 2}, mounting: []int{0}, changes: []taskChange{inProject, withBuildFile}, want: "w0"},
		{name: "project stays with its worker", slots: []int{2, 8, 4}, changes: []taskChange{inProject}, holder: "w2", want: "w2"},
		{name: "project stays although own host mounts", slots: []int{8, 2}, mounting: []int{0}, changes: []taskChange{inProject}, holder: "w1", want: "w1"},
		{name: "project leaves own host", slots: []int{2, 8}, changes: []taskChange{inProject}, holder: "w0", want: "w1"},
		{name: "large input stays on own host", slots: []int{2, 8}, holder: "w0", want: "w0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for i := range 20 { // ties are broken at random
				b := newHome(c.slots, c.mounting...)
				changes := c.changes
				if c.holder != "" {
					changes = append(slices.Clone(changes), b.heldBy(c.holder))
				}

				task := b.queue("a", changes...)
				if i%2 == 1 { // a worker that is woken must not simply take the task
					b.s.Wake(b.workers[i/2%len(b.workers)])
				}

				passedOver := ""
				for a := range b.s.Actions(b.now) {
					if a.Kind == KeptHere {
						passedOver = a.Worker.ID
					}
				}
				if task.Worker == nil || task.Worker.ID != c.want || passedOver != c.passedOver {
					t.Fatalf("the task goes to %v and passes over %q, want %s and %q", task.Worker.ID, passedOver, c.want, c.passedOver)
				}
			}
		})
	}
}

func TestProjectOnSmallerOwnHostIsExplained(t *testing.T) {
	withSetup := func(_ *Task, s *tasks.Submission) { s.Task.Setup = &tasks.Setup{Line: "npm ci"} }

	for _, want := range []KeepReason{OtherIsBusy, OtherIsUsed, IsPrepared} {
		b := newHome([]int{2, 8})
		for _, w := range b.workers {
			w.Info.Setups = true
		}

		task := b.queue("a", inProject, withSetup)
		switch want {
		case OtherIsBusy:
			b.workers[1].others = 7
		case OtherIsUsed:
			b.workers[1].Info.Others = 0.9
		default:
			b.workers[0].environments.add(task.Class.environment)
		}

		var got KeepReason
		for a := range b.s.Actions(b.now) {
			if a.Kind == KeptHere {
				got = a.Why
			}
		}
		if task.Worker != b.workers[0] || got != want {
			t.Errorf("the task goes to %s for reason %d, want w0 and %d", task.Worker.ID, got, want)
		}
	}
}

func TestIdleWorkerIsNotCalledBusy(t *testing.T) {
	b := newHome([]int{2, 8})
	task := b.queue("a", inProject)

	if got := task.Class.keepReason(b.workers[0], b.workers[1]); got != Unexplained {
		t.Errorf("keepReason = %d, want Unexplained", got)
	}
}

func TestLoneTasksFillHostsByTheirSize(t *testing.T) {
	b := newHome([]int{2, 8})
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		b.queue(name)
		b.act()
	}

	if laptop, desktop := b.workers[0].tasks.n, b.workers[1].tasks.n; laptop != 1 || desktop != 4 {
		t.Errorf("the hosts have %d and %d tasks, want 1 and 4", laptop, desktop)
	}
}

func TestListsAndCallsIgnoreSizeOfIdleHost(t *testing.T) {
	call := func(_ *Task, s *tasks.Submission) { s.Task.Kind, s.Task.Callee = tasks.Python, &tasks.Callee{} }

	for name, changes := range map[string][]taskChange{"LIST": nil, "call": {call}} {
		b := newHome([]int{2, 8})
		b.queue(name+" 1", changes...)
		b.act()
		b.queue(name+" 2", changes...)
		b.act()

		if laptop := b.workers[0].tasks.n; laptop != 1 {
			t.Errorf("%s: the small host has %d of 2 tasks, want 1", name, laptop)
		}
	}
}

func TestUploadDoesNotMoveLoneTaskBack(t *testing.T) {
	for _, c := range []struct {
		name    string
		changes []taskChange
		left    time.Duration
		moves   bool
	}{
		{"a", []taskChange{inProject}, time.Hour, false},
		{"b", nil, 30 * time.Second, false},
		{"c", nil, time.Hour, true},
		{"LIST", []taskChange{inProject}, 30 * time.Second, true},
	} {
		b := newHome([]int{2, 8})
		task := b.queue(c.name, c.changes...)
		b.s.Release(task)
		b.s.Take(task, b.workers[1])

		p := &Preparation{Task: task, Worker: task.Worker, Age: 3 * time.Second, InputBytes: 1 << 20, Left: c.left}
		taker := b.s.Sooner(p, []Taker{{Worker: b.workers[0], BytesPerSecond: 1 << 40}}, b.now)
		if moves := taker != nil; moves != c.moves {
			t.Errorf("task %s with %v left moves to the submitter's host: %t", c.name, c.left, moves)
		}
	}
}
