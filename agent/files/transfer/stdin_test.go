package transfer

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// livePipe packs the read end of a pipe that has the text "early ". With ended, nothing follows.
func livePipe(t *testing.T, ended bool) (p *Packer, task *tasks.Task, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close(); w.Close() })
	io.WriteString(w, "early ")
	if ended {
		w.Close()
	}
	p, task = NewPacker(func(string) {}), &tasks.Task{}
	if err := p.PackStdin(r, task); err != nil {
		t.Fatal(err)
	}
	return p, task, w
}

func TestEndedInputTravelsInsideTask(t *testing.T) {
	p, task, _ := livePipe(t, true)
	if p.Stdin != nil || task.Stdin == nil || string(task.Stdin.Inline) != "early " {
		t.Errorf("the task is %+v, want its input inside", task)
	}
}

func TestOpenInputIsSentWhileTaskRuns(t *testing.T) {
	p, task, w := livePipe(t, false)
	received := make(chan string)
	c, err := client.New(serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/streams/"+task.StdinStream {
			t.Errorf("the input goes to %s, want the stream %s", r.URL.Path, task.StdinStream)
		}
		early := make([]byte, len("early "))
		io.ReadFull(r.Body, early)
		received <- string(early)
		late, _ := io.ReadAll(r.Body)
		received <- string(late)
	})))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	end := p.Stdin.SendRest(t.Context(), c)
	if got := <-received; got != "early " {
		t.Errorf("the stream begins with %q", got)
	}
	io.WriteString(w, "late")
	w.Close()
	if got := <-received; got != "late" {
		t.Errorf("the stream goes on with %q, want late", got)
	}
	end()
}

// serve serves an API for the test and returns its address.
func serve(t *testing.T, h http.Handler) string {
	srv := httptest.NewServer(h)
	t.Cleanup(srv.Close)
	return srv.URL
}
