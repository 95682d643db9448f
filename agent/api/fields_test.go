package api

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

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
