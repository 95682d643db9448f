package master

import (
	"errors"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestPythonClientsRecognizeMissingMatch(t *testing.T) {
	inBubble(t, 2, nil, func(t *testing.T, b *cluster) {
		s := cmd("x", tasks.Any(), func(o *tasks.Options) { o.WaitWorkers = 0 })
		s.Task = tasks.Task{Kind: tasks.Python, Name: "f", Callee: &tasks.Callee{File: "f.py"}}

		_, err := b.m.DryRun(t.Context(), s)
		if !errors.Is(err, tasks.ErrNoMatch) || !strings.HasPrefix(err.Error(), "no worker") {
			t.Errorf("DryRun = %v, want ErrNoMatch with the prefix that the Python client looks for", err)
		}
	})
}
