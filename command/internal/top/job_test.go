package top

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/apitest"
)

// What the tasks with the argument "bad" do. Other tasks succeed.
const (
	badFails int32 = iota
	badWaits
	badSucceeds
)

// watchedJob is a model that watches an agent with one job.
type watchedJob struct {
	*model
	t      *testing.T
	client *client.Client
	bad    atomic.Int32
}

// watchJob runs a job of n tasks, of which the second fails.
func watchJob(t *testing.T, n int) *watchedJob {
	j := &watchedJob{t: t, model: newModel(func(*api.TaskStatus) string { return "" })}
	b := apitest.NewDurable(t, j.runTask)
	j.client = client.ForHandler(server.NewHandler(b, server.Options{})).ByJob()
	t.Cleanup(func() { j.client.Close() })

	_, err := j.client.HandOver(t.Context(), api.BatchRequest{}, func(send func(any) error) error {
		for i := range n {
			task := tasks.Task{Kind: tasks.Command, Argv: []string{"good"}}
			if i == 1 {
				task.Argv = []string{"bad"}
			}
			if err := send(&api.BatchTask{TaskSpec: api.TaskSpec(task)}); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	j.refresh()
	return j
}

func (j *watchedJob) runTask(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	switch mode := j.bad.Load(); {
	case a.Task.Argv[0] != "bad" || mode == badSucceeds:
		return tasks.Outcome{}
	case mode == badWaits:
		<-ctx.Done()
		return tasks.Outcome{Code: tasks.Cancelled}
	}
	return tasks.Outcome{Code: tasks.Exit, Exit: 3}
}

// refresh reads the runs, and then the tasks of the selected one.
func (j *watchedJob) refresh() {
	j.t.Helper()
	for range 2 {
		time.Sleep(2 * askEvery)
		a := fetch(j.t.Context(), j.client, j.nextRequest(time.Now()))
		if a.err != nil {
			j.t.Fatal(a.err)
		}
		j.storeAnswer(a, time.Now())
	}
}

// confirm presses a key, confirms its question, and returns the notice about the outcome.
func (j *watchedJob) confirm(key string) string {
	j.t.Helper()
	j.handleKey(key, time.Now())
	j.handleKey("y", time.Now())
	if len(j.wishes) != 1 {
		j.t.Fatalf("the key %s has caused the wishes %+v, want one", key, j.wishes)
	}

	notice := j.wishes[0].fulfil(j.t.Context(), j.client)
	j.wishes = nil
	j.refresh()
	return notice
}

func TestRetriedJobIsOneRowWithNewestResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := watchJob(t, 3)

		j.bad.Store(badWaits)
		if notice := j.confirm("r"); !strings.HasPrefix(notice, "retrying job ") || strings.Contains(notice, " as job ") {
			t.Errorf("the notice is %q, want one without the id of the retry", notice)
		}
		if notice := j.confirm("c"); !strings.HasSuffix(notice, "cancelled 1 task") {
			t.Errorf("the notice is %q, want that the open retry is cancelled", notice)
		}

		j.bad.Store(badSucceeds)
		j.confirm("r")
		r := j.run()
		if n := len(j.lists[paneRuns].rows); n != 1 || r.state != tasks.StateDone || r.style() != styleFaint {
			t.Errorf("the first of %d rows is %+v, want one job that is done", n, r)
		}
		if detail := r.detail(time.Now()); !strings.Contains(detail, ": 3 done, 2 retries") {
			t.Errorf("the detail is %q, want 3 done and 2 retries", detail)
		}
		isNotDone := func(t api.TaskStatus) bool { return t.State != tasks.StateDone }
		if all := j.statuses(); len(all) != 3 || slices.ContainsFunc(all, isNotDone) {
			t.Errorf("the tasks are %+v, want 3 that are done", all)
		}
	})
}

func TestOutputFollowsRetryOfItsTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := watchJob(t, 3)
		j.chooseTab(slices.Index(tabs, tasks.StateFailed), time.Now())
		j.handleKey("Enter", time.Now())
		old := j.output

		j.confirm("r")
		if j.output == old || j.output.task.ID != old.task.ID {
			t.Fatalf("after a retry the output is %+v, want a new one of the same task", j.output)
		}

		j.bad.Store(badSucceeds)
		j.confirm("r")
		if state := j.output.task.State; state != tasks.StateDone {
			t.Errorf("the task of the output is %s, want done", state)
		}
	})
}

func TestLargeJobListsTasksOfItsRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := watchJob(t, wholeRun+1)
		j.bad.Store(badSucceeds)
		j.confirm("r")

		isRetried := func(t api.TaskStatus) bool { return t.Index == 1 && t.State == tasks.StateDone }
		if all := j.statuses(); !slices.ContainsFunc(all, isRetried) {
			t.Errorf("the %d tasks lack the one that a retry has done", len(all))
		}
	})
}
