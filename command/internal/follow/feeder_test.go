package follow

import (
	"encoding/json"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/tasks"
)

func TestBatchThatEndedDuringRestartIsComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		c := client.ForHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			control := http.NewResponseController(w)
			control.EnableFullDuplex()

			events := json.NewEncoder(w)
			events.Encode(api.StreamEvent{Type: api.StreamSubmitted, Submitted: &api.Submitted{Rejoinable: true, Accepted: 1}})
			control.Flush()

			io.Copy(io.Discard, r.Body)
			if requests.Add(1) == 1 {
				panic(http.ErrAbortHandler)
			}
			events.Encode(api.StreamEvent{Type: api.StreamResult, Result: &api.TaskStatus{State: tasks.StateDone}})
			events.Encode(api.StreamEvent{Type: api.StreamError, Error: api.ErrorOf(tasks.ErrSealed)})
		}))
		defer c.Close()

		f, err := OpenFeeder(t.Context(), c, api.BatchRequest{}, func(tasks.ID) *jobstream.Resumer { return &jobstream.Resumer{} })
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()

		f.Add(&api.BatchTask{Index: new(uint32)})
		f.Seal()

		if e, err := f.Next(t.Context()); e.Result == nil {
			t.Fatalf("Next = %+v, %v; want the result", e, err)
		}
		if e, err := f.Next(t.Context()); err != io.EOF {
			t.Errorf("Next = %+v, %v; want the end", e, err)
		}
	})
}
