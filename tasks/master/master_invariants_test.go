package master

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/schedule"
)

// checkedTasks are tasks in different places of one master.
type checkedTasks struct{ running, queued, paced *task }

// Each omission is a change of state that lacks one of its steps.
var omissions = map[string]struct {
	plant func(m *Master, ts checkedTasks)
	want  string
}{
	"an attempt is closed, and its task is not queued": {
		func(_ *Master, ts checkedTasks) { ts.running.open.close() },
		"in no place",
	},
	"a task is queued, and stays paced": {
		func(m *Master, ts checkedTasks) { m.sched.Queue(&ts.paced.Task, false) },
		"several places",
	},
	"a task is paced, and not listed in its run": {
		func(_ *Master, ts checkedTasks) { ts.paced.run.extra.later.Delete(ts.paced) },
		"in no place",
	},
	"a task leaves the pacing, and keeps its phase": {
		func(m *Master, ts checkedTasks) {
			ts.paced.leaveBlocker()
			m.sched.Queue(&ts.paced.Task, false)
		},
		"in the place for queued",
	},
	"a task is accepted twice": {
		func(_ *Master, ts checkedTasks) { ts.queued.move(destination{phase: life.Accepting}) },
		"no transition of a task",
	},
	"an attempt goes back": {
		func(_ *Master, ts checkedTasks) { ts.running.open.advance(schedule.Offered) },
		"no transition of an attempt",
	},
	"a run is pending again": {
		func(_ *Master, ts checkedTasks) { ts.running.run.moveLocked(life.RunPending) },
		"no transition of a run",
	},
	"a task backs off, and does not keep its worker in memory": {
		func(m *Master, ts checkedTasks) {
			ts.running.open.close()
			ts.running.phase = life.Blocked
			ts.running.joinBlocker(&retryDelay{})
		},
		"refs",
	},
	"a task runs, and is still counted as queued": {
		func(_ *Master, ts checkedTasks) { ts.queued.Running = true },
		"queued tasks",
	},
	"a seat is released, and its attempt stays open": {
		func(m *Master, ts checkedTasks) { m.sched.Release(ts.running.open.seat) },
		"no seat",
	},
	"an attempt is over, and keeps its slots": {
		func(_ *Master, ts checkedTasks) { ts.running.Step = schedule.Ending },
		"slots:2",
	},
}

func TestCheckFindsOmissions(t *testing.T) {
	for name, omission := range omissions {
		t.Run(name, func(t *testing.T) {
			var c startCounter
			inBubble(t, 1, c.run(time.Minute), func(t *testing.T, b *cluster) {
				ts := b.submitCheckedTasks()

				b.m.mu.Lock()
				defer b.m.mu.Unlock()
				if err := b.m.checkLocked(); err != nil {
					t.Fatalf("before the omission: %v", err)
				}

				omission.plant(b.m, ts)
				if err := b.m.checkLocked(); err == nil || !strings.Contains(err.Error(), omission.want) {
					t.Errorf("check = %v, want %q", err, omission.want)
				}

				// The damaged master cannot cancel its tasks.
				b.m.closed = true
				b.m.badMove = nil
				ts.running.open = nil
			})
		})
	}
}

func (b *cluster) submitCheckedTasks() checkedTasks {
	running := b.submit(cmd("running", tasks.On("w1"), func(o *tasks.Options) { o.Slots = 2 }))
	time.Sleep(time.Second)

	queued := b.submit(cmd("queued", tasks.Any()))
	paced := b.submit(cmd("paced", tasks.Any(), func(o *tasks.Options) { o.Start = &tasks.Start{After: []tasks.ID{running.id}} }))
	synctest.Wait()

	return checkedTasks{running.tasks[0], queued.tasks[0], paced.tasks[0]}
}
