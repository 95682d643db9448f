package api

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestAnswersOfOlderAgentsGetFields(t *testing.T) {
	run := RunOverview{
		RunSummary: RunSummary{Waits: "it starts at noon"},
		Tasks: []TaskStatus{
			{State: tasks.StateCancelled, Error: "halted after 1 task ended"},
			{Waits: "it starts at noon", Wait: &tasks.Wait{Code: tasks.WaitHeld}},
		},
	}
	FillOlder(&run)
	if !run.Wait.OnTime() || !run.Tasks[0].Cause.Is(tasks.CauseHalted) {
		t.Errorf("the run lacks fields: %+v", run)
	}
	if got := run.Tasks[1].Wait; !got.Is(tasks.WaitHeld) {
		t.Errorf("the text has replaced a field with %+v", got)
	}

	notice := StreamEvent{Type: StreamNotice, Text: "preparing: n2 sets up"}
	FillOlder(&notice)
	if got := notice.Progress; !got.Is(tasks.ProgressPreparation) || got.Detail != "n2 sets up" {
		t.Errorf("the progress is %+v, want that of a preparation", got)
	}
}

func TestErrorsOfOlderAgentsGetFields(t *testing.T) {
	for _, want := range []Error{
		{Code: CodeBadRequest, Message: `line 2: unknown field "hedge"`, UnknownField: "hedge"},
		{Code: CodeBadRequest, Message: `unknown parameter "job"; want limit`, UnknownParameter: "job"},
		{Code: CodeNotFound, Message: `there is nothing at "/v1/x"`, UnknownRoute: true},
		{Code: CodeOwnerAway, Message: "task x is with the keepers: no leader", WithKeepers: true},
		{Code: CodeOwnerAway, Message: "its agent is away"},
	} {
		var got Error
		err := json.Unmarshal(fmt.Appendf(nil, `{"code":%q,"message":%q}`, want.Code, want.Message), &got)
		if err != nil || got != want {
			t.Errorf("Unmarshal = %#v, %v; want %#v", got, err, want)
		}
	}
}

func TestErrorNamesUnknownField(t *testing.T) {
	err := Unmarshal([]byte(`{"why": 1}`), new(CancelRequest))
	if got := ErrorOf(err).UnknownField; got != "why" {
		t.Errorf("the unknown field of %q is %q, want why", err, got)
	}
}

func TestWaitOmitsTimeThatJSONCannotExpress(t *testing.T) {
	b, err := json.Marshal(&tasks.Wait{Code: tasks.WaitTime, At: time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)})
	if want := `{"code":"time"}`; string(b) != want {
		t.Errorf("Marshal = %s, %v; want %s", b, err, want)
	}
}
