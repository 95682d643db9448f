package server_test

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/apitest"
)

// repeater is a Backend that keeps submissions.
type repeater struct {
	*apitest.Backend
	s tasks.Submission
}

func (r *repeater) Repeat(id tasks.ID) (tasks.Submission, error) {
	if _, err := r.Run(id); err != nil {
		return tasks.Submission{}, err
	}
	return r.s, nil
}

func TestRetry(t *testing.T) {
	r := &repeater{Backend: apitest.New(t, run)}
	h := server.NewHandler(r, server.Options{})
	first := submitted(t, h, `{"task":{"kind":"command","argv":["exit"]},"target":{"all":true}}`)
	ended(t, r.Backend, first.Run)
	r.s = tasks.Submission{Task: tasks.Task{Kind: tasks.Command, Argv: []string{"echo", "again"}}, Target: tasks.On("w2"), Options: tasks.DefaultOptions()}
	path := "/v1/tasks/" + first.Run.String() + "/retry"

	var dry api.DryRun
	ask(t, h, "POST", path+"?dry_run=1", "").into(&dry)
	takes := ""
	for _, w := range dry.Workers {
		if w.Takes {
			takes += w.Name
		}
	}
	if takes != "w2" || len(r.Backend.Runs(10)) != 1 {
		t.Errorf("a dry run says that %q take it, and there are %d runs; want w2, and nothing new", takes, len(r.Backend.Runs(10)))
	}
	var s api.Submitted
	ask(t, h, "POST", path, "").into(&s)
	if rs := ended(t, r.Backend, s.Run); s.Run == first.Run || len(rs) != 1 || string(rs[0].Stdout) != "again\n" || rs[0].Worker != "w2" {
		t.Errorf("the new run is %v with %+v; want one task on w2", s, rs)
	}
	r.s.Task.Stdin = &tasks.Content{Blob: strings.Repeat("0", 64)}
	ask(t, h, "POST", path, "").refused(400, "unknown_blob", "no longer stored")
	r.s.Task.Stdin, r.s.Task.StdinStream = nil, strings.Repeat("0", 64) // nobody would send it
	ask(t, h, "POST", path+"?dry_run=1", "").refused(409, "not_repeatable", "standard input wasn't saved")
	ask(t, h, "POST", "/v1/tasks/"+tasks.ID{1}.String()+"/retry", "").refused(404, "unknown_task", "retry it on that host")
	ask(t, h, "POST", path, `{"options":{"timeout_seconds":-1}}`).refused(400, "bad_options", "timeout_seconds")
	// A master without a journal keeps no submissions.
	ask(t, server.NewHandler(r.Backend, server.Options{}), "POST", path, "").refused(409, "not_repeatable", "map -resume-failed")
}

func TestListBefore(t *testing.T) {
	b := apitest.New(t, run)
	h := server.NewHandler(b, server.Options{})
	var ids []tasks.ID
	for range 5 {
		s := submitted(t, h, `{"task":{"kind":"command","argv":["echo","x"]}}`)
		ended(t, b, s.Run)
		ids = append(ids, s.Tasks[0].ID)
	}
	var page []api.TaskStatus
	ask(t, h, "GET", "/v1/tasks?newest=1&limit=2&before="+ids[3].String(), "").into(&page)
	if len(page) != 2 || page[0].ID != ids[1] || page[1].ID != ids[2] {
		t.Errorf("the 2 before the fourth are %+v, want the second and the third", page)
	}
	for _, q := range []string{"before=" + ids[3].String(), "newest=1&after=" + ids[0].String() + "&before=" + ids[3].String()} {
		ask(t, h, "GET", "/v1/tasks?"+q, "").refused(400, "bad_request", "before requires newest=1")
	}
	ask(t, h, "GET", "/v1/tasks?newest=1&before=x", "").refused(400, "bad_id")
}
