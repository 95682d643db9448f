package mapcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/follow"
)

func TestMapDryRunKeepsJoblog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	if got, said := cmdtest.DryRunOf(t, nil, "-resume", "-joblog", path, "echo", ":::", "a"); got != "echo a\n" || said != "" {
		t.Errorf("without a log: %q, %q", got, said)
	}
	if _, err := os.Stat(path); err == nil {
		t.Error("there is a log now")
	}
	log := follow.JoblogHead + "1\tw\t1.0\t0.1\t0\t0\t0\t0\techo a\n2\tw\t1.0"
	if err := os.WriteFile(path, []byte(log), 0o600); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{"-resume echo ::: a b": "echo b\n", "echo ::: a b": "echo a\necho b\n"} {
		if got, said := cmdtest.DryRunOf(t, nil, append([]string{"-joblog", path}, strings.Fields(args)...)...); got != want || said != "" {
			t.Errorf("map -dry-run %s prints %q, want %q; %s", args, got, want, said)
		}
	}
	if b, err := os.ReadFile(path); err != nil || string(b) != log {
		t.Errorf("the log is %q now, %v", b, err)
	}
}
