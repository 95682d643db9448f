//go:build integration && linux

package examples

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/test/harness/suite"
)

// Readers copy these programs into services, which docker and systemd stop with SIGTERM.
func TestEmbeddingProgramsCatchSIGTERM(t *testing.T) {
	t.Parallel()
	notify := regexp.MustCompile(`signal\.Notify.*`)

	for _, pattern := range []string{"*/main.go", "../../README.md", "../guide/*.md", "../reference/*.md", "../../agent/example_test.go"} {
		files, _ := filepath.Glob(pattern)
		if len(files) == 0 {
			t.Errorf("no file matches %s", pattern)
		}

		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}

			calls := notify.FindAllString(string(text), -1)
			if len(calls) == 0 && strings.Contains(string(text), "agent.New(") {
				t.Errorf("%s starts an agent, but catches no signal", file)
			}
			for _, call := range calls {
				if strings.Contains(call, "(") && !strings.Contains(call, "syscall.SIGTERM") {
					t.Errorf("%s doesn't catch SIGTERM: %s", file, call)
				}
			}
		}
	}
}

func TestWorkerLeavesOnSIGTERM(t *testing.T) {
	suite.Thorough(t)
	t.Parallel()
	p := newPool(t, "shards")
	w1 := p.startNode("-name", "w1")
	w2 := p.startNode("-name", "w2")
	w1.await("that w2 has joined", func(line string) bool { return strings.HasPrefix(line, "* w2 ") })
	w2.awaitLine("* w1 joined") // otherwise it has nobody to tell

	w2.cmd.Process.Signal(syscall.SIGTERM)
	if status := w2.status(); status != 0 {
		t.Errorf("w2 ended with %d, want 0", status)
	}
	w1.awaitLine("* w2 left")
}
