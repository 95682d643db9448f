package server_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestRunsHaveTotals(t *testing.T) {
	b := apitest.New(t, run)
	h := server.NewHandler(b, server.Options{})
	all := submitted(t, h, `{"task":{"kind":"command","argv":["exit"],"env":{"K":"secret"}},"target":{"all":true},"options":{"name":"both"}}`)
	one := submitted(t, h, `{"task":{"kind":"command","argv":["echo","a b"],"stdin_base64":"c2VjcmV0"}}`)
	ended(t, b, all.Run)
	ended(t, b, one.Run)

	a := ask(t, h, "GET", "/v1/runs", "")
	var list []api.RunSummary
	a.into(&list)
	if strings.Contains(a.Body.String(), "secret") {
		t.Errorf("the list has secrets: %s", a.Body)
	}
	if len(list) != 2 || list[0].Run != all.Run || list[0].Name != "both" || list[0].Command != "exit" || list[0].Count != 2 || list[0].Failed != 2 ||
		!list[0].Several || list[0].Task != nil || list[0].FinishedAt == nil {
		t.Errorf("the first run is %s", a.Body)
	}
	if k := list[1].Task; k == nil || k.ID != one.Tasks[0].ID || k.Command != "echo 'a b'" || k.State != tasks.StateDone {
		t.Errorf("the run of one task is %s", a.Body)
	}
	ask(t, h, "GET", "/v1/runs?limit=1", "").into(&list)
	if len(list) != 1 || list[0].Run != one.Run {
		t.Errorf("with limit 1: %+v, want the last", list)
	}
	ask(t, h, "GET", "/v1/runs?limit=0", "").refused(http.StatusBadRequest, api.CodeBadRequest, "limit")

	var r api.RunOverview
	ask(t, h, "GET", "/v1/runs/"+all.Run.String(), "").into(&r)
	if r.Run != all.Run || r.Count != 2 || len(r.Tasks) != 2 || r.Tasks[1].ExitCode != 3 || r.Tasks[1].Stdout != nil {
		t.Errorf("the overview is %+v", r)
	}
	ask(t, h, "GET", "/v1/runs/"+all.Tasks[1].ID.String(), "").into(&r)
	if r.Run != all.Run || r.Count != 1 || len(r.Tasks) != 1 || r.Tasks[0].ID != all.Tasks[1].ID {
		t.Errorf("the overview of a task is %+v, want only that task", r)
	}
	ask(t, h, "GET", "/v1/runs/"+tasks.ID{1}.String(), "").refused(http.StatusNotFound, api.CodeUnknownTask)
}

func TestShortID(t *testing.T) {
	b := apitest.New(t, run)
	h := server.NewHandler(b, server.Options{})
	s := submitted(t, h, `{"task":{"kind":"command","argv":["echo","x"]}}`)
	ended(t, b, s.Run)
	id := s.Tasks[0].ID
	for _, ending := range []string{id.Short(), strings.ToUpper(id.Short()), id.String()[1:], id.String()} {
		var found api.FoundID
		if ask(t, h, "GET", "/v1/ids/"+ending, "").into(&found); found.ID != id {
			t.Errorf("/v1/ids/%s = %s, want %s", ending, found.ID, id)
		}
		for path, want := range map[string]string{"/v1/tasks/%": `"id":"` + id.String() + `"`, "/v1/tasks/%/output": "x\n", "/v1/runs/%/events": id.String()} {
			if a := ask(t, h, "GET", strings.Replace(path, "%", ending, 1), ""); a.Code != http.StatusOK || !strings.Contains(a.Body.String(), want) {
				t.Errorf("%s with %s: %d %s", path, ending, a.Code, a.Body)
			}
		}
		if a := ask(t, h, "POST", "/v1/tasks/"+ending+"/cancel", ""); a.Code != http.StatusOK {
			t.Errorf("cancel %s: %s", ending, a.Body)
		}
	}
	ask(t, h, "GET", "/v1/tasks/aaaa", "").refused(http.StatusNotFound, api.CodeUnknownTask, `no job matches "aaaa"`)
	ask(t, h, "GET", "/v1/tasks/aaa", "").refused(http.StatusBadRequest, api.CodeBadID, "its last 4")
	ask(t, h, "GET", "/v1/tasks?after=aaaa", "").refused(http.StatusNotFound, api.CodeUnknownTask)
}

// twins is a Backend with two ids that have the same ending.
type twins struct{ *apitest.Backend }

func (twins) FindID(tasks.Ending) ([]tasks.ID, error) {
	return []tasks.ID{{1, 15: 8}, {2, 15: 8}}, nil
}

func TestAmbiguousShortID(t *testing.T) {
	h := server.NewHandler(twins{apitest.New(t, run)}, server.Options{})
	ask(t, h, "GET", "/v1/tasks/aaaa", "").refused(http.StatusConflict, api.CodeSeveralIDs, tasks.ID{1, 15: 8}.String(), tasks.ID{2, 15: 8}.String(), "use one of")
}

func TestErrorNamesOwner(t *testing.T) {
	b := apitest.New(t, run)
	id := tasks.ID{1, 2, 3}
	b.Pool = append(b.Pool, api.Member{ID: id.String(), Name: "n7"})
	ask(t, server.NewHandler(b, server.Options{}), "GET", "/v1/tasks/"+id.String(), "").refused(http.StatusNotFound, api.CodeUnknownTask, "no job on n7 matches")
}

func TestOpenTaskHasItsTimeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := server.NewHandler(apitest.New(t, run), server.Options{})
		s := submitted(t, h, `{"task":{"kind":"command","argv":["hold"]},"options":{"timeout_seconds":90}}`)
		var got api.TaskStatus
		if ask(t, h, "GET", "/v1/tasks/"+s.Tasks[0].ID.String(), "").into(&got); got.TimeoutSeconds != 90 {
			t.Errorf("timeout_seconds is %v, want 90", got.TimeoutSeconds)
		}
	})
}
