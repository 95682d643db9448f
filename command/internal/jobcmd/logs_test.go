package jobcmd

import (
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks"
)

// If the agent was restarted after the task ended, only the result has the output.
func TestLogsFromStoredOutput(t *testing.T) {
	text := "kept"
	c := cmdtest.NewConsole("")
	s := follow.NewStreams(&c.Env)
	printLogs(s, &api.StreamEvent{Type: api.StreamResult, Worker: "w1", Result: &api.TaskStatus{Stdout: &text, StdoutCutBytes: 7, StderrBase64: []byte{0xff}}})
	s.Flush()
	if c.Out.String() != "kept" || c.Err.String() != "scagent: warning: w1: 7 bytes are missing from the middle of stdout\n\xff" {
		t.Errorf("stdout %q, stderr %q", c.Out.String(), c.Err.String())
	}
}

func TestLogsDoesNotPrintRemovedValueAsNull(t *testing.T) {
	c := cmdtest.NewConsole("")
	s := follow.NewStreams(&c.Env)

	status := api.StatusOf(&tasks.Result{Kind: tasks.JS, State: tasks.StateDone, Outcome: tasks.Outcome{Encoding: tasks.JSON}})
	printLogs(s, &api.StreamEvent{Type: api.StreamResult, Worker: "w1", Result: &status})
	s.Flush()

	if c.Out.String() != "" || c.Err.String() != "scagent: warning: w1: can't show the result: the agent no longer has it\n" {
		t.Errorf("stdout %q, stderr %q", c.Out.String(), c.Err.String())
	}
}

func printLogs(s *follow.Streams, e *api.StreamEvent) {
	l := &logFilter{o: &LogsOptions{Stream: "both"}, labels: label.NewWorkers(&api.Submitted{}), out: s}
	events := jobstream.Repeats{Output: true}
	events.Push(e)

	for e, ok := events.Pop(); ok && l.inspect(&e); e, ok = events.Pop() {
		follow.NewRawPrinter(s).Event(l.label(&e), &e)
	}
}
