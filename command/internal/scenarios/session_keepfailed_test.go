//go:build integration

package scenarios

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

// failWithLog runs a command line whose program writes the file "log" and fails. It returns the program and the messages.
func (p *savingPool) failWithLog(line string) (*trainer, string) {
	p.t.Helper()
	failed := make(chan *trainer, 1)
	go func() {
		program := <-p.started
		os.WriteFile(filepath.Join(program.dir, "log"), []byte("why"), 0o644) // the test misses the file after an error
		program.exit <- 1
		failed <- program
	}()

	said := p.run(1, "%s", line)
	return <-failed, said
}

func (r *trainer) wantLog(want string) {
	r.t.Helper()
	if got := r.read("log"); got != want {
		r.t.Errorf("the log on the worker is %q, want %q", got, want)
	}
}

func TestFailureShowsHowToEnterUntilDirectoryExpires(t *testing.T) {
	for _, line := range []string{
		"submit -keep-failed 2m -out log train",
		"submit -keep-failed 2m -all -except n3 train",
		"map -keep-failed 2m train ::: a",
	} {
		inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
			program, said := p.failWithLog(line)
			_, rest, found := strings.Cut(said, "for up to 2m\nscagent: hint: inspect it with: scagent exec ")
			if !found {
				t.Fatalf("%s says %q, want the line to type", line, said)
			}
			id := strings.Fields(rest)[0]

			time.Sleep(time.Minute)
			program.wantLog("why")
			cmdtest.WantMessage(t, p.run(0, "status %s", id), "scagent exec "+id)

			time.Sleep(time.Minute + time.Second)
			program.wantLog("")
			if status := p.run(0, "status %s", id); strings.Contains(status, "scagent exec") {
				t.Errorf("status offers an expired directory: %s", status)
			}
		})
	}
}

func TestRetryKeepsDirectoryUntilCacheIsCleared(t *testing.T) {
	for _, line := range []string{"submit -q -detach train", "map -q -detach train ::: a"} {
		inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
			id := p.run(0, "%s", line)
			program, _ := p.failWithLog("wait " + id)
			program.wantLog("")

			program, said := p.failWithLog("retry -wait -keep-failed 1h -name tests " + id)
			cmdtest.WantMessage(t, said, "scagent exec ")
			cmdtest.WantMessage(t, p.run(0, "cache -all"), "tests of ")
			program.wantLog("why")

			p.run(0, "cache -clear -all")
			cmdtest.WantMessage(t, p.run(125, "exec %s ls", id), "has deleted the directory")
			program.wantLog("")
		})
	}
}

func TestWorkerThatForbidsExecKeepsNothing(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		id := p.run(0, "submit -q -detach -keep-failed 1h train")
		program, said := p.failWithLog("wait " + id)
		cmdtest.WantMessage(t, p.run(125, "exec %s ls", id), "its policy forbids exec")
		cmdtest.WantMessage(t, said, "its policy forbids exec")
		program.wantLog("")
	}, func(_ int, cfg *agent.Config) { cfg.Policy.Exec = "refuse" })
}

func TestTaskWithoutDirectoryRejectsKeepFailed(t *testing.T) {
	inSavingPool(t, nil, func(t *testing.T, p *savingPool) {
		for _, line := range []string{"submit -keep-failed 1h -js x=>x", "map -keep-failed 1h -js x=>x ::: 1"} {
			cmdtest.WantMessage(t, p.scagent(strings.Fields(line)...).stderr, "has no directory")
		}
	})
}
