package mapcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/follow"
)

func TestMapResume(t *testing.T) {
	_, addr := cmdtest.NewAgent(t, cmdtest.MapScript)
	log := filepath.Join(t.TempDir(), "log")
	run := func(status int, stdout string, args ...string) {
		t.Helper()
		con := cmdtest.NewConsole("0\n3\n0\n")
		got := cmdtest.Run(&con.Env, append([]string{"map", "-q", "-addr", addr, "-k", "-joblog", log}, args...))
		if got != status || con.Out.String() != stdout {
			t.Errorf("map %q = %d, %q; want %d, %q (%s)", args, got, con.Out.String(), status, stdout, con.Err.String())
		}
	}
	run(1, "", "exit")
	run(0, "", "-resume", "echo")
	run(0, "3", "-resume-failed", "echo")
	run(0, "", "-resume-failed", "echo")
	run(0, "030", "echo") // without -resume all inputs run again
	b, err := os.ReadFile(log)
	if lines := strings.Split(strings.TrimSpace(string(b)), "\n"); err != nil || len(lines) != 4 || lines[0]+"\n" != follow.JoblogHead || !strings.HasSuffix(string(b), "\techo 0\n") && !strings.HasSuffix(string(b), "\techo 3\n") {
		t.Errorf("the log is %q, %v", b, err)
	}
}
