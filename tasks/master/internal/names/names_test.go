package names

import (
	"strconv"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
)

var firstRun = tasks.ID{1}

func anyone(Submitter) bool { return true }

func TestNameIsFoundWithoutLookingAtOtherJobs(t *testing.T) {
	x := New()
	x.Add(Job{Run: firstRun, Name: "train"})
	for i := range 100_000 {
		x.Add(Job{Run: taskid.Plus(firstRun, 1+i), Name: "train" + strconv.Itoa(i%100)})
	}

	looks := 0
	found := x.Find("train", func(Submitter) bool {
		looks++
		return true
	})
	if len(found) != 1 || found[0].Run != firstRun || looks != 1 {
		t.Errorf("found %d jobs with %d looks, want the first one at once", len(found), looks)
	}
}

func TestTraceStaysWhileItHidesOlderJob(t *testing.T) {
	x := New()
	for i, name := range []string{"train", "train", "other"} {
		x.Add(Job{Run: taskid.Plus(firstRun, i), Name: name})
	}

	x.Remove(taskid.Plus(firstRun, 1), tasks.Removal{}, 0)
	x.Prune(2 * traceAge)
	if found := x.Find("train", anyone); found[0].Trace == nil {
		t.Error("the name has come to mean the older job")
	}

	x.Remove(firstRun, tasks.Removal{}, 0)
	x.Prune(2 * traceAge)
	if found := x.Find("train", anyone); len(found) > 0 {
		t.Errorf("%d old traces are left, which hide nothing", len(found))
	}
}

func TestRemovedJobsTakeBoundedMemory(t *testing.T) {
	x := New()
	for i := range 2 * maxTraces {
		x.Add(Job{Run: taskid.Plus(firstRun, i), Name: strconv.Itoa(i)})
		x.Remove(taskid.Plus(firstRun, i), tasks.Removal{}, 0)
	}

	if x.Prune(0); len(x.byRun) != maxTraces {
		t.Errorf("the index has %d jobs, want %d", len(x.byRun), maxTraces)
	}
}
