//go:build integration

package main

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/tasks"
)

// The workers of this test have the function. TestRenderOnPlainAgents in test/endtoend ships the program.
func TestRowsOfAllWorkersFormThePicture(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 3, func(i int, a *agent.Agent) {
			if i > 1 {
				a.Handle(drawRow)
			}
		})
		c.WaitMembers(t)
		picture, rows, err := render(t.Context(), c.Agent(1), drawRow, 60, 100)
		if err != nil || rows["n2"]+rows["n3"] != 60 {
			t.Fatalf("render = %v, %v; want 60 rows from n2 and n3", rows, err)
		}
		// At x = 45 the real part is 0. The rows 30 and 20 have the points 0 and -0.5i, which are in the set.
		for y, inSet := range map[int]bool{0: false, 20: true, 30: true, 59: false} {
			if got := picture.GrayAt(45, y).Y; (got == 0) != inSet {
				t.Errorf("pixel 45,%d = %d, want black: %v", y, got, inSet)
			}
		}
	})
}

func TestRenderReportsRejectedRow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		shipped := drawRow.With(tasks.CallOptions{Ship: true}) // the test has not called RunShipped
		if _, _, err := render(t.Context(), agenttest.New(t, 1).Agent(1), shipped, 60, 100); !errors.Is(err, tasks.ErrBadOptions) {
			t.Errorf("render = %v, want ErrBadOptions", err)
		}
	})
}
