package wording

import (
	"errors"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestSharedMismatch(t *testing.T) {
	workers := []string{"n1", "n2", "n3"}
	noGPU := tasks.Mismatch{Code: tasks.MismatchNoResource, Needs: tasks.GPU}
	draining := tasks.Mismatch{Code: tasks.MismatchDraining}

	for _, c := range []struct {
		mismatch tasks.Mismatch
		workers  int
		want     string
	}{
		{noGPU, 1, "the only worker has no GPU"},
		{noGPU, 2, "neither worker has a GPU"},
		{noGPU, 3, "none of the 3 workers has a GPU"},
		{draining, 2, "both workers are draining"},
		{draining, 3, "all 3 workers are draining"},
		{tasks.Mismatch{Code: tasks.MismatchAmount, Needs: "memory=8GB"}, 3, "none of the 3 workers has 8GB of memory"},
		{tasks.Mismatch{Code: tasks.MismatchInterpreter, Needs: "node"}, 2, "neither worker has node (n1, n2)"},
	} {
		if got := Shared(c.mismatch, workers[:c.workers]); got != c.want {
			t.Errorf("Shared(%+v) for %d workers = %q, want %q", c.mismatch, c.workers, got, c.want)
		}
	}
}

func TestNoMatchWrapsTheSentinel(t *testing.T) {
	err := NoMatch("%s is down", "n1")
	if err.Error() != "n1 is down" || !errors.Is(err, tasks.ErrNoMatch) || !errors.Is(err, tasks.ErrNeverStarted) {
		t.Errorf("got %q, want only the reason, and an error that matches ErrNoMatch and ErrNeverStarted", err)
	}
}
