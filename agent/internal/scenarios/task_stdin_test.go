//go:build integration

package scenarios

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

func TestTaskStreamsStandardInput(t *testing.T) {
	t.Parallel()
	c := agenttest.New(t, 2)
	c.WaitMembers(t)
	master := c.Agent(1)
	for _, broken := range []bool{false, true} {
		name := strings.Repeat("a", 63) + map[bool]string{false: "0", true: "1"}[broken]
		in, out := io.Pipe()
		written := make(chan error, 1)
		go func() { written <- master.PutStream(t.Context(), name, in) }()
		run, f, err := master.SubmitFollowed(t.Context(), agentlab.Submission(tasks.Task{Kind: tasks.Command, Argv: []string{"cat"}, StdinStream: name}, tasks.On("n2")))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		for _, text := range []string{"one\n", "two\n"} { // the second line follows the echo of the first
			if _, err := io.WriteString(out, text); err != nil {
				t.Fatal(err)
			}
			for got := ""; got != text; {
				e, err := f.Next(t.Context())
				if err != nil {
					t.Fatalf("after %q of %q: %v", got, text, err)
				}
				got += string(e.Output)
			}
		}
		if broken {
			out.CloseWithError(errors.New("the terminal is gone"))
		} else {
			out.Close()
		}
		rs, err := run.Wait(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if r := &rs[0]; broken != (r.Code == tasks.Failed && strings.Contains(r.Text, "standard input was interrupted")) || !broken && r.State != tasks.StateDone {
			t.Errorf("broken: %v: the task is %s: %v %q", broken, r.State, r.Code, r.Text)
		}
		<-written
	}
}
