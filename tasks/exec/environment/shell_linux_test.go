package environment_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

var withSetupOfBash = tasks.Task{Setup: &tasks.Setup{Line: "echo {1..2} >made"}, Shell: "read text <made; echo $text"}

func TestSetupUsesBashOfItsImage(t *testing.T) {
	withAndWithoutFUSE(t, func(t *testing.T, hasFUSE bool) {
		r := newSnapshotRig(t, hasFUSE, "usr/bin/bash 755 #!/bin/sh\necho own bash >made")
		r.wantPrinted(withSetupOfBash, "own bash")
	})
}

func TestSetupWithoutBashWarnsEachTask(t *testing.T) {
	if err := exec.Command("/bin/sh", "-c", `[ "$BASH_VERSION" ]`).Run(); err == nil {
		t.Skip("/bin/sh is bash")
	}

	r := newSnapshotRig(t, false, "usr/data 644 a")
	for range 2 {
		out := r.wantPrinted(withSetupOfBash, "{1..2}")
		if got := out.Cause.OrZero().SetupWarning; !strings.Contains(got, "needs bash, but only sh") {
			t.Errorf("the warning is %q, want one about bash", got)
		}
	}
}
