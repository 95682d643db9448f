package command

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/tasks"
)

// givenTempDir is the temporary directory before TestMain has resolved its links.
var givenTempDir = os.TempDir()

// loopbackAgent is what an agent with -child prints when it is up.
type loopbackAgent struct {
	Addr      string `json:"addr"`
	HTTP      string `json:"http"`
	TokenFile string `json:"token_file"`
}

// commandInHome returns a command of the program that uses none of the user's own directories.
// The test binary stands in for the program, which saves building one.
func commandInHome(home string, args ...string) *exec.Cmd {
	program, _ := os.Executable() // after an error, the command fails to start
	cmd := exec.Command(program, args...)
	cmd.Dir = home
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "SCAGENT_") || strings.HasPrefix(v, "XDG_")
	})
	cmd.Env = append(cmd.Env, asProgram+"=1", "TMPDIR="+givenTempDir, "HOME="+home, "LOCALAPPDATA="+home, "APPDATA="+home)
	cmd.Env = append(cmd.Env, "SCAGENT_SECRET_FILE="+os.Getenv("SCAGENT_SECRET_FILE")) // from TestMain
	return cmd
}

func startOnLoopback(t *testing.T, home, name string, flags ...string) loopbackAgent {
	args := []string{"agent", "-child", "-name", name, "-bind", "127.0.0.1:0", "-no-multicast", "-state-dir", filepath.Join(home, name)}
	if os.Geteuid() == 0 {
		args = append(args, "-run-as", "root") // others cannot reach the directory of the test
	}

	cmd := commandInHome(home, append(args, flags...)...)
	cmd.Stderr = t.Output()
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}

	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		stdin.Close() // the agent ends with its input
		if err := cmd.Wait(); err != nil {
			t.Errorf("agent %s: %v", name, err)
		}
	})

	var a loopbackAgent
	if err := json.NewDecoder(stdout).Decode(&a); err != nil {
		t.Fatalf("agent %s has not started: %v", name, err)
	}
	return a
}

var countWords = tasks.NewFunc("count", func(_ context.Context, text string) (int, error) {
	return len(strings.Fields(text)), nil
})

// embedAgent starts an agent in this process that offers countWords, as the program in the README does.
func embedAgent(t *testing.T, tracker string) {
	cfg := agent.EmbeddedConfig()
	cfg.Name = "embedded"
	cfg.Bind = "127.0.0.1:0"
	cfg.Join = []string{tracker}
	cfg.Multicast = false
	cfg.Temporary = true

	a, err := agent.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	a.Handle(countWords)

	if err := a.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close() })
}

// This test covers the README's four basic uses with real agents. It needs no rights and no tools, so it runs on every machine.
func TestAgentsOnLoopbackRunJobs(t *testing.T) {
	t.Parallel()
	home := t.TempDir()

	master := startOnLoopback(t, home, "m", "-role", "tracker,master")
	startOnLoopback(t, home, "far", "-role", "worker", "-join", master.Addr)

	run := func(wantStatus int, args ...string) []string {
		t.Helper()
		cmd := commandInHome(home, args...)
		cmd.Env = append(cmd.Env, "SCAGENT_ADDR="+master.HTTP, "SCAGENT_TOKEN_FILE="+master.TokenFile)
		cmd.Stderr = t.Output()

		out, err := cmd.Output()
		if cmd.ProcessState.ExitCode() != wantStatus {
			t.Fatalf("scagent %q: %v; want status %d", args, err, wantStatus)
		}
		return strings.Fields(string(out))
	}

	embedAgent(t, master.Addr)
	for _, name := range []string{"far", "embedded"} {
		for !slices.Contains(run(0, "members"), name) {
			time.Sleep(50 * time.Millisecond)
		}
	}

	if got := run(0, "submit", "-wait-workers", "10m", "-func", "count", `"one two"`); !slices.Equal(got, []string{"2"}) {
		t.Errorf("the embedded function returns %q, want 2", got)
	}

	want := []string{"a", "b", "c"}
	if got := run(0, "map", "-k", "-shell", "echo {}", ":::", "a", "b", "c"); !slices.Equal(got, want) {
		t.Errorf("map prints %q, want %q", got, want)
	}

	run(3, "submit", "-on", "far", "-shell", "exit 3")

	run(0, "submit", "-out", "made", "-shell", "echo there>made")
	if text, err := os.ReadFile(filepath.Join(home, "made")); strings.TrimSpace(string(text)) != "there" {
		t.Errorf("the result has %q, %v; want there", text, err)
	}
}
