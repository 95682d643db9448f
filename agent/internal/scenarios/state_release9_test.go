//go:build integration && unix

package scenarios

import (
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
)

// The script test/compat/store.sh made these archives with release 77ac944c.

// beforeTimedJobOfRelease9 is less than a minute before the job "timed" starts, in both archives.
var beforeTimedJobOfRelease9 = time.Date(2027, time.January, 3, 0, 1, 10, 0, time.UTC)

func TestJobsThatAnAgentOfRelease9StoredContinue(t *testing.T) {
	testJobsOfRelease9(t, "testdata/agent-77ac944c.tar.gz", 1)
}

func TestJobsThatKeepersOfRelease9StoredContinue(t *testing.T) {
	testJobsOfRelease9(t, "testdata/keepers-77ac944c.tar.gz", 3)
}

func testJobsOfRelease9(t *testing.T, archive string, agents int) {
	dir := unpackStoredJobs(t, archive)
	deliveries := openStoredLedger(t, filepath.Join(dir, "ledger"))

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(beforeTimedJobOfRelease9))
		s := openStoredJobs(t, dir, agents)

		s.checkJobsOfRelease9(dir, "2027-01-03 23:", agents)
		s.checkLedger(deliveries)
	})
}

// checkJobsOfRelease9 checks the jobs of the archive that is unpacked in dir.
func (s *storedJobs) checkJobsOfRelease9(dir, nextOfSchedule string, agents int) {
	s.checkJobsOfRelease8(dir, nextOfSchedule, agents)
	s.checkCheckout()
	s.checkWarnings()
	s.want(s.ids["bash"], storedResult{output: "1 2 3\n"})
}

func (s *storedJobs) task(name string) api.TaskStatus {
	task, err := s.client.Task(s.t.Context(), s.ids[name])
	s.must(err)
	return task
}

func (s *storedJobs) checkCheckout() {
	s.want(s.ids["checkout"], storedResult{files: map[string]string{"inside": "true\n"}})

	if got := s.task("checkout").Origin.Project.OwnRepositories; !slices.Equal(got, []string{".git"}) {
		s.t.Errorf("the project's own repositories are %q, want .git", got)
	}
}

func (s *storedJobs) checkWarnings() {
	if got := s.task("doubtful").Cause.OrZero().NotFound; got != "absent-program" {
		s.t.Errorf("the missing program is %q, want absent-program", got)
	}
	if got := s.task("unflushed").Cause.OrZero().UnfinishedFile; got != "log" {
		s.t.Errorf("the unfinished file is %q, want log", got)
	}
}
