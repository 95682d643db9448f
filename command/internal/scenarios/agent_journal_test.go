//go:build integration

package scenarios

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

func TestJournalCheckAndSalvage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cfg := journal.DefaultConfig()
	cfg.Dir, cfg.Node = filepath.Join(dir, "journal", "n"), "n"
	j, err := journal.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	for i := range byte(10) {
		done := make(chan error, 1)
		j.Write(func(err error) { done <- err }, journal.Record{Kind: 1, ID: tasks.ID{i}, Value: bytes.Repeat([]byte{'a' + i}, 600)})
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
	run := func(status int, want string, args ...string) {
		t.Helper()
		c := cmdtest.NewConsole("")
		if got := command.Run(&c.Env, append([]string{"journal"}, args...)); got != status || !strings.Contains(c.Out.String()+c.Err.String(), want) {
			t.Errorf("journal %q = %d, want %d and %q\n%s%s", args, got, status, want, c.Out.String(), c.Err.String())
		}
	}
	run(2, "expected check STATE-DIR, salvage STATE-DIR or backup NEW-DIR", "check")
	run(2, `unknown subcommand "mend"`, "mend", dir)
	run(1, "there is no journal", "check", t.TempDir())
	run(0, "10 records of node n", "check", dir)
	files, _ := filepath.Glob(filepath.Join(cfg.Dir, "*.db"))
	b, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	b = bytes.ReplaceAll(b, bytes.Repeat([]byte("e"), 600), append([]byte("f"), bytes.Repeat([]byte("e"), 599)...))
	if err := os.WriteFile(files[0], b, 0o600); err != nil {
		t.Fatal(err)
	}
	run(1, "damaged", "check", dir)
	if _, err := journal.Open(cfg); err == nil {
		t.Fatal("a damaged journal was opened")
	}
	run(0, "the original files are in", "salvage", dir)
	run(0, "9 records of node n", "check", dir)

	if err := os.Truncate(files[0], 100); err != nil {
		t.Fatal(err)
	}
	run(1, "no records could be recovered", "salvage", dir)
}

func TestSalvageRefusesCopyOfKeeperWhoseAgentRuns(t *testing.T) {
	t.Parallel()
	state := t.TempDir()
	running, err := home.Claim(home.Options{StateDir: state})
	if err != nil {
		t.Fatal(err)
	}
	defer running.Release()

	c := cmdtest.NewConsole("")
	status := command.Run(&c.Env, []string{"journal", "salvage", filepath.Join(state, "pool")})
	if said := c.Err.String(); status != 1 || strings.Contains(said, "no journal") {
		t.Errorf("salvage = %d, %q; want 1, because the state directory is in use", status, said)
	}
}
