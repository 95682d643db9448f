package interpreter_test

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/environment"
	"github.com/scagent/scagent/tasks/exec/sandbox"
	"github.com/scagent/scagent/tasks/execution"
)

func TestOwnHomeIsResetAfterEachCall(t *testing.T) {
	r := newRig(t, tasks.Python)
	r.base = func(a *execution.Attempt) { a.Task.OwnHome = true }

	for range 2 {
		r.shell("test ! -e ~/cache && touch ~/cache && test ! -e cache")
	}
}

func TestCallThatFailsByItsOverlayNamesSetupCopy(t *testing.T) {
	if why := sandbox.ProbeOverlay(t.TempDir(), nil); why != nil {
		t.Skip(why)
	}

	r := newRig(t, tasks.Python, func(cfg *environment.Config) { cfg.Overlays = func() bool { return true } })
	const source = "import os, tempfile\ndef save(): os.rename(tempfile.mkstemp()[1], 'out')"
	r.wantFailure(tasks.Failed, "try -setup-copy", "save", setup("true"), module("save.py", source))
}
