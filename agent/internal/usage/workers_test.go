package usage

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// fakeWorkers answer as their names say. The memory of a task is the first byte of its id on the worker.
type fakeWorkers struct{}

func (fakeWorkers) RoundTrip(r *http.Request) (*http.Response, error) {
	var ids []tasks.ID
	if err := json.NewDecoder(r.Body).Decode(&ids); err != nil {
		return nil, err
	}

	w := httptest.NewRecorder()
	switch r.URL.Host {
	case "silent":
		<-r.Context().Done()
		return nil, r.Context().Err()
	case "failing":
		w.WriteHeader(http.StatusInternalServerError)
	case "liar":
		ids = []tasks.ID{{1}}
	}

	var list []api.TaskUsage
	for _, id := range ids {
		list = append(list, api.TaskUsage{ID: id, MemoryBytes: int64(id[0])})
	}
	json.NewEncoder(w).Encode(list)
	return w.Result(), nil
}

var service = Service{Self: "self", Client: &http.Client{Transport: fakeWorkers{}}}

func TestEachRunningTaskHasFiguresOrAReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := service.Of(t.Context(), []api.TaskStatus{
			{ID: tasks.ID{1}, State: tasks.StateRunning, WorkerID: "good"},
			{ID: tasks.ID{2}, State: tasks.StateRunning, WorkerID: "good", Retry: tasks.ID{20}},
			{ID: tasks.ID{3}, State: tasks.StateRunning, WorkerID: "silent"},
			{ID: tasks.ID{4}, State: tasks.StateRunning, WorkerID: "failing"},
			{ID: tasks.ID{5}, State: tasks.StateRunning, WorkerID: "liar"},
			{ID: tasks.ID{6}, State: tasks.StateDone, WorkerID: "good"},
		})

		want := []api.TaskUsage{
			{ID: tasks.ID{1}, MemoryBytes: 1},
			{ID: tasks.ID{2}, MemoryBytes: 20},
			{ID: tasks.ID{3}, Unmeasured: api.UnmeasuredNoAnswer},
			{ID: tasks.ID{4}, Unmeasured: api.UnmeasuredNoAnswer},
		}
		if !slices.Equal(got, want) {
			t.Errorf("Of = %v, want %v", got, want)
		}
	})
}

func TestLargeJobIsMeasuredOnItsFirstWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var list []api.TaskStatus
		for i := range byte(200) {
			list = append(list, api.TaskStatus{ID: tasks.ID{i}, State: tasks.StateRunning, WorkerID: fmt.Sprint("n", i%100)})
		}

		if got := service.Of(t.Context(), list); len(got) != 2*maxWorkers {
			t.Errorf("Of has %d tasks, want both tasks of %d workers", len(got), maxWorkers)
		}
	})
}
