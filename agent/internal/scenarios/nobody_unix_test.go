//go:build integration && unix

package scenarios

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// asNobody runs TestOpenSocket of this program as another user, and reports whether that
// user got in.
func asNobody(t *testing.T, env string) bool {
	suite.Requires(t, suite.OtherUsers)
	cmd := exec.Command("/proc/self/exe", "-test.run", "^TestOpenSocket$", "-test.v")
	cmd.Env, cmd.Dir = []string{env}, "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	out, _ := cmd.CombinedOutput()
	switch s := string(out); {
	case strings.Contains(s, "opened: "):
		return true
	case strings.Contains(s, "refused: "):
		return false
	}
	t.Fatalf("the other user's program printed %q", out)
	return false
}
