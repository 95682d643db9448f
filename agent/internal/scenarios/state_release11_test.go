//go:build integration && unix

package scenarios

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
)

// The script test/compat/store.sh made these archives with release b8f5c285.

// beforeTimedJobOfRelease11 is less than a minute before the job "timed" starts, in both archives.
var beforeTimedJobOfRelease11 = time.Date(2027, time.January, 5, 14, 21, 10, 0, time.UTC)

func TestJobsThatAnAgentOfRelease11StoredContinue(t *testing.T) {
	testJobsOfRelease11(t, "testdata/agent-b8f5c285.tar.gz", 1)
}

func TestJobsThatKeepersOfRelease11StoredContinue(t *testing.T) {
	testJobsOfRelease11(t, "testdata/keepers-b8f5c285.tar.gz", 3)
}

func testJobsOfRelease11(t *testing.T, archive string, agents int) {
	dir := unpackStoredJobs(t, archive)
	deliveries := openStoredLedger(t, filepath.Join(dir, "ledger"))

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(beforeTimedJobOfRelease11))
		s := openStoredJobs(t, dir, agents)

		s.checkJobsOfRelease11(dir, "2027-01-06 13:", agents)
		s.checkLedger(deliveries)
	})
}

// checkJobsOfRelease11 checks the jobs of the archive that is unpacked in dir.
func (s *storedJobs) checkJobsOfRelease11(dir, nextOfSchedule string, agents int) {
	s.checkChangedLimits() // first, because a job no longer reports its limits once it has ended
	s.checkJobsOfRelease10(dir, nextOfSchedule, agents)

	s.want(s.ids["lowered"], storedResult{output: "a\n"}, storedResult{output: "b\n"})
	s.checkRaisedRate()
	s.checkCancelledProject()
	s.checkFileTimes()
}

func (s *storedJobs) checkChangedLimits() {
	for name, want := range map[string]string{"raised": "weekly=2/168h", "lowered": "api=1,mail=10/1s", "recurring": "api=1"} {
		var got string
		if limits := s.overview(name).Limits; limits != nil {
			got = tasks.FormatLimits(*limits)
		}
		if got != want {
			s.t.Errorf("the job %s has the limits %q, want %q", name, got, want)
		}
	}
}

// checkRaisedRate checks that the starts before and after "change -limit" both count against the rate.
func (s *storedJobs) checkRaisedRate() {
	job := s.overview("raised")
	if job.Done != 2 || job.Queued != 1 || !job.Wait.Is(tasks.WaitLimit) {
		s.t.Fatalf("the job raised is %+v, want 2 tasks done and 1 waiting for a limit", job.RunSummary)
	}

	if use := job.Wait.Limit; use.Limit.Name != "weekly" || use.Used != 2 {
		s.t.Errorf("the job raised waits for %+v, want the limit weekly with 2 starts", use)
	}
}

func (s *storedJobs) checkCancelledProject() {
	state, kept := s.task("stopped").State, s.keptChanges("stopped")
	if state != tasks.StateCancelled || kept["built"] != "half\n" {
		s.t.Errorf("the job stopped is %s with the changes %q, want it cancelled with the file built", state, kept)
	}
}

// checkFileTimes checks that the worker reads the file times that release 11 recorded. Each job prints
// "source" if that file is newer than 2022. It was uploaded with an older time, which the job
// "unchanged" would see if the record were lost.
func (s *storedJobs) checkFileTimes() {
	s.want(s.ids["original"], storedResult{})
	s.want(s.ids["edited"], storedResult{output: "source\n"})
	s.want(s.ids["unchanged"], storedResult{output: "source\n"})
}
