//go:build unix

package git_test

import (
	"errors"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
)

func TestVisitEntersTheCommandAndNotTheSetup(t *testing.T) {
	var door process.Door
	ctx := process.WithDoor(t.Context(), &door)
	go func() {
		for err := process.ErrShut; errors.Is(err, process.ErrShut) && ctx.Err() == nil; time.Sleep(time.Millisecond) {
			_, err = door.Enter(ctx, &process.Visit{Argv: process.Shell("echo visited >note")})
		}
	}()

	const line = "until [ -s note ]; do sleep 0.01; done; cat note"
	repo := newRepo(t)
	repo.commit("a", "text")
	w, _ := newCachingWorker(t, false)
	setup := &tasks.Setup{Line: "sleep 0.05; test ! -e note"}

	got := w.run(ctx, tasks.Task{Kind: tasks.Git, URL: repo.url(), Setup: setup, Shell: line})
	if got.stdout != "visited\n" {
		t.Errorf("the task = %+v", got)
	}
}
