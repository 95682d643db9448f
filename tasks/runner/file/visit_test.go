//go:build unix

package file_test

import (
	"errors"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/exec/process"
)

func TestVisitEntersTheDirectoryOfTheFile(t *testing.T) {
	var door process.Door
	ctx := process.WithDoor(t.Context(), &door)
	go func() {
		for err := process.ErrShut; errors.Is(err, process.ErrShut) && ctx.Err() == nil; time.Sleep(time.Millisecond) {
			_, err = door.Enter(ctx, &process.Visit{Argv: process.Shell("echo visited >note")})
		}
	}()

	const line = "until [ -s note ]; do sleep 0.01; done; cat note"
	got := run(t, ctx, script("wait.sh", line), "")
	if got.stdout != "visited\n" {
		t.Errorf("the task = %+v", got)
	}
}
