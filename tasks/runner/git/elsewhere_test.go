//go:build unix

package git_test

import (
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestOnlyFaultsOfTheWorkerMoveTheTask(t *testing.T) {
	r := newRepo(t)
	w, _ := newCachingWorker(t, false)
	noServer := "http://" + closedPort(t) + "/u/r"
	setup := &tasks.Setup{Line: "true"}

	for _, c := range []struct {
		name, url, ref string
		setup          *tasks.Setup
		code           tasks.Code
		fault          tasks.Fault
	}{
		{"no server", noServer, "", nil, tasks.Internal, tasks.FaultStart},
		{"no such path", r.dir + "x", "", nil, tasks.BadInput, tasks.FaultStart},
		{"a path without the commit", r.dir, strings.Repeat("1", 40), nil, tasks.BadInput, tasks.FaultStart},
		{"no such ref", r.dir, "v9", nil, tasks.BadInput, tasks.FaultTask},
		{"no server, with a setup", noServer, "", setup, tasks.SetupFailed, tasks.FaultStart},
		{"no such path, with a setup", r.dir + "x", "", setup, tasks.SetupFailed, tasks.FaultStart},
		{"no such ref, with a setup", r.dir, "v9", setup, tasks.BadInput, tasks.FaultTask},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := w.run(t.Context(), tasks.Task{Kind: tasks.Git, URL: c.url, Ref: c.ref, Setup: c.setup, Shell: "true"})
			if got.Code != c.code || got.Fault != c.fault {
				t.Errorf("Run = %v, fault %v, %q; want %v, fault %v", got.Code, got.Fault, got.Text, c.code, c.fault)
			}
		})
	}
}
