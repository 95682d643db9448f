//go:build integration && unix

package scenarios

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/feed"
	"github.com/scagent/scagent/agent/hook"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/tasks"
)

// The script test/compat/store.sh made these archives with release a9659a2e.

// beforeTimedJobOfRelease10 is less than a minute before the job "timed" starts, in both archives.
var beforeTimedJobOfRelease10 = time.Date(2027, time.January, 4, 15, 51, 45, 0, time.UTC)

func TestJobsThatAnAgentOfRelease10StoredContinue(t *testing.T) {
	testJobsOfRelease10(t, "testdata/agent-a9659a2e.tar.gz", 1)
}

func TestJobsThatKeepersOfRelease10StoredContinue(t *testing.T) {
	testJobsOfRelease10(t, "testdata/keepers-a9659a2e.tar.gz", 3)
}

func testJobsOfRelease10(t *testing.T, archive string, agents int) {
	dir := unpackStoredJobs(t, archive)
	deliveries := openStoredLedger(t, filepath.Join(dir, "ledger"))

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(beforeTimedJobOfRelease10))
		s := openStoredJobs(t, dir, agents)

		s.checkJobsOfRelease10(dir, "2027-01-05 14:", agents)
		s.checkLedger(deliveries)
	})
}

// checkJobsOfRelease10 checks the jobs of the archive that is unpacked in dir.
func (s *storedJobs) checkJobsOfRelease10(dir, nextOfSchedule string, agents int) {
	s.checkJobsOfRelease9(dir, nextOfSchedule, agents)

	s.want(s.ids["home"], storedResult{output: os.Getenv("HOME") + "\n"})
	s.want(s.ids["discarding"], storedResult{files: map[string]string{"result": "kept\n"}})
	s.want(s.ids["interpreted"], storedResult{output: "bash\n"})
	s.checkRateLimit()
}

// checkRateLimit checks that the two starts that release 10 recorded still count against the limit
// daily=2/24h. If they were lost, the job's third task would have run by now.
func (s *storedJobs) checkRateLimit() {
	job := s.overview("limited")
	if job.Done != 2 || job.Queued != 1 || !job.Wait.Is(tasks.WaitLimit) {
		s.t.Fatalf("the job limited is %+v, want 2 tasks done and 1 waiting for a limit", job.RunSummary)
	}

	if use := job.Wait.Limit; use.Limit.Name != "daily" || use.Used != 2 {
		s.t.Errorf("the job limited waits for %+v, want the limit daily with 2 starts", use)
	}
}

// In the archive, n2 has already run its hook for the first event of n1. A restarted n1 would count
// as a new sender, so this test passes the events to the hook directly instead of starting agents.
func TestHookSkipsEventThatRelease10Handled(t *testing.T) {
	dir := unpackStoredJobs(t, "testdata/keepers-a9659a2e.tar.gz")
	sender, receiver := storedIdentity(t, dir, "n1"), storedIdentity(t, dir, "n2")

	events := api.NewFeed()
	for i, name := range []string{"stored.first", "stored.second"} {
		events.AppendFrom(api.Event{Event: name}, feed.Origin{Node: sender.ID, Boot: sender.Boot, Number: uint64(i + 1)})
	}

	stored, err := hook.Parse("stored.*=echo $SCAGENT_EVENT >>hooked")
	if err != nil {
		t.Fatal(err)
	}

	cfg := hook.DefaultConfig()
	cfg.Hooks = []hook.Hook{stored}
	cfg.Subscribe = func(p message.Pattern) hook.Source { return events.Subscribe(0, p) }
	cfg.PositionsFile = filepath.Join(dir, "n2", "hook-positions")
	cfg.Node = receiver.ID
	cfg.Dir = t.TempDir()
	cfg.Mark = hook.Mark(cfg.Dir)

	hooks, err := hook.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	hooks.Start()
	defer hooks.Close()

	// A hook handles its events in order, so the first line shows whether it skipped one.
	var handled []byte
	for deadline := time.Now().Add(time.Minute); len(handled) == 0 && time.Now().Before(deadline); {
		time.Sleep(10 * time.Millisecond)
		handled, _ = os.ReadFile(filepath.Join(cfg.Dir, "hooked")) // missing until the hook has run
	}
	if string(handled) != "stored.second\n" {
		t.Errorf("the hook ran for %q, want only stored.second", handled)
	}
}

// storedIdentity returns the identity that a node had when the archive in dir was made.
func storedIdentity(t *testing.T, dir, node string) state.Identity {
	// LoadIdentity begins a new boot, so read the old one first.
	boot, err := os.ReadFile(filepath.Join(dir, node, "boot"))
	if err != nil {
		t.Fatal(err)
	}

	identity, err := state.LoadIdentity(filepath.Join(dir, node))
	if err != nil {
		t.Fatal(err)
	}
	identity.Boot = strings.TrimSpace(string(boot))
	return identity
}
