package follow

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

func TestResultOfPythonHasItsOwnLine(t *testing.T) {
	var out strings.Builder
	s := NewStreams(&cmdutil.Env{Stdout: &out, Stderr: &out})
	p := NewRawPrinter(s)
	done := &api.TaskStatus{Kind: tasks.Python, State: tasks.StateDone, Result: []byte("1")}

	for _, printed := range []string{"a", "", "b\n"} {
		p.Event("", &api.StreamEvent{Type: api.StreamOutput, Stream: Stdout, DataBase64: []byte(printed)})
		p.Event("", &api.StreamEvent{Type: api.StreamResult, Result: done})
	}

	const want = "a\n1\n1\nb\n1\n"
	if err := s.Flush(); err != nil || out.String() != want {
		t.Errorf("printed %q, %v; want %q", out.String(), err, want)
	}
}
