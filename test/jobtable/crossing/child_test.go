//go:build integration && unix

package crossing

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// Each scenario has its own process. Commands need a current directory, and a crash or a deadlock of an agent then
// fails one seed, with its story.
const (
	scenarioVariable = "SCAGENT_TEST_SCENARIO"
	verdictFile      = "verdict.json"
)

func playInChild(t *testing.T, s scenario) (v verdict, story string) {
	dir := t.TempDir()
	child := exec.Command(value(os.Executable()), "-test.run=^TestChild$", fmt.Sprint("-test.timeout=", deadlockTime(t)), fmt.Sprint("-sim.log=", *simLog))
	child.Dir = dir
	child.Env = append(os.Environ(),
		scenarioVariable+"="+string(value(json.Marshal(s))),
		"TOKEN="+token,
		"HOME="+dir,
		"XDG_CACHE_HOME="+dir,
		"TMPDIR="+dir,
		"GOGC=400",
		"GOMAXPROCS=1", // the race detector crashes if two threads fire timers of a bubble
		"GORACE=atexit_sleep_ms=0",
	)

	printed, err := child.CombinedOutput()
	if err != nil {
		return verdict{Faults: []string{"the scenario ended with " + err.Error()}}, string(printed)
	}

	must(json.Unmarshal(value(os.ReadFile(filepath.Join(dir, verdictFile))), &v))
	return v, string(printed)
}

// deadlockTime returns the real time after which a child prints its stacks and ends. Suites at the lowest priority may starve
// for minutes.
func deadlockTime(t *testing.T) time.Duration {
	const longest = 15 * time.Minute

	if deadline, limited := t.Deadline(); limited {
		return min(time.Until(deadline)/2, longest)
	}
	return longest
}

// TestChild is the process of playInChild.
func TestChild(t *testing.T) {
	text := os.Getenv(scenarioVariable)
	if text == "" {
		return
	}

	var s scenario
	must(json.Unmarshal([]byte(text), &s))
	path := value(filepath.Abs(verdictFile))

	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		v := play(t, s)
		must(os.WriteFile(path, value(json.Marshal(v)), 0o644))
	})
}
