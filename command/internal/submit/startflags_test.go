package submit

import (
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

func TestLastingJobNeedsAgent(t *testing.T) {
	const id = "aaaaaaaaaaaaaaaaaaaaaaaaae"
	for flag, want := range map[string]string{
		"-at=+1h": "-at", "-every=1h": "-every", "-after=" + id: "-after", "-after-any=" + id: "-after-any",
		"-key=k": "-key", "-detach": "-detach", "-detach=false": "", "-grace=1s": "", "-keep-failed=1h": "-keep-failed",
	} {
		o, err := cmdtest.Parsed(Flags, []string{flag, "x"})
		if err != nil {
			t.Fatal(err)
		}
		if got := o.LastingFlag(); got != want {
			t.Errorf("with %s, the flag that needs an agent is %q, want %q", flag, got, want)
		}
	}
}
