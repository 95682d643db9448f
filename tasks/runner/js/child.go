package js

import (
	"context"
	"io"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/js/internal/child"
)

// Helper is the name under which a program offers Child, see package helper.
const Helper = "js"

// Child is the main function of a process that evaluates scripts.
func Child() int {
	return child.Serve(func() child.Evaluate {
		programs := &cache{}
		programs.evaluate(context.Background(), &child.Script{Source: "()=>console.log()"}, io.Discard, io.Discard) // warms up
		return programs.evaluate
	})
}

// evaluate compiles the script, unless it is in the cache, and evaluates it.
func (c *cache) evaluate(ctx context.Context, s *child.Script, stdout, stderr io.Writer) tasks.Outcome {
	p, err := c.get(s.Source)
	if err != nil {
		return tasks.Outcome{Code: tasks.BadInput, Text: err.Error()}
	}
	return eval(ctx, p, s, stdout, stderr)
}
