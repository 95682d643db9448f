package wording

import (
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestWordingOfWaits(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 0, 0, 0, time.FixedZone("CET", 3600))
	holders := []tasks.SlotHolder{{Owner: "ann", Slots: 3}}
	schedule := &tasks.ScheduleState{Every: "1h", LeftOut: 1, Missed: 2}

	for _, c := range []struct {
		wait *tasks.Wait
		want string
	}{
		{nil, ""},
		{&tasks.Wait{Code: tasks.WaitTime, At: at}, "it starts at 2026-01-02 03:00:00 CET"},
		{&tasks.Wait{Code: tasks.WaitSchedule, At: at, Schedule: schedule}, "every 1h: next at 2026-01-02 03:00:00 CET; 1 left out; 2 missed"},
		{&tasks.Wait{Code: tasks.WaitSlots, Matching: 2, AllSlots: true, Holders: holders, Avoided: 1},
			"neither matching worker is idle (ann uses 3), and the task or its program failed on 1 more"},
		{&tasks.Wait{Code: tasks.WaitBacklog, Matching: 2, Worker: "n1", Backlog: 4},
			"waits until n1 has sent the files of 4 earlier tasks, and 1 other worker is busy"},
		{&tasks.Wait{Code: tasks.WaitSlots, Worker: "n1", Bound: true, Slots: 2}, `all slots are busy on worker "n1"`},
		{&tasks.Wait{Code: tasks.WaitWorkerUnreached, Worker: "n1", Bound: true}, `worker "n1" hasn't answered yet`},
		{&tasks.Wait{Code: tasks.WaitWorkerUnreached, Worker: "n1"}, `worker "n1" hasn't answered yet`},
		{&tasks.Wait{Code: tasks.WaitWorkerQueue, Worker: "n1", Holders: holders}, `it is next on worker "n1", where all slots are busy (ann uses 3)`},
		{&tasks.Wait{Code: tasks.WaitHeld, Schedule: schedule},
			"every 1h: it is held; 1 left out; 2 missed; hint: release it with: scagent change -release " + tasks.ID{}.Short()},
	} {
		if got := Wait(c.wait); got != c.want {
			t.Errorf("Wait(%+v) = %q, want %q", c.wait, got, c.want)
		}
	}
}
