//go:build integration && unix

package scenarios

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// The script test/compat/store.sh made these archives with release 3939a02.

// beforeTimedJobOfRelease5 is less than a minute before the start of the job timed, in both archives.
var beforeTimedJobOfRelease5 = time.Date(2026, time.December, 29, 10, 20, 45, 0, time.UTC)

func TestJobsThatAnAgentOfRelease5StoredContinue(t *testing.T) {
	testJobsOfRelease5(t, "testdata/agent-3939a02.tar.gz", 1)
}

func TestJobsThatKeepersOfRelease5StoredContinue(t *testing.T) {
	testJobsOfRelease5(t, "testdata/keepers-3939a02.tar.gz", 3)
}

func testJobsOfRelease5(t *testing.T, archive string, agents int) {
	dir := unpackStoredJobs(t, archive)

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(beforeTimedJobOfRelease5))
		s := openStoredJobs(t, dir, agents)
		s.checkJobsOfRelease5("2026-12-30 09:")
	})
}

func (s *storedJobs) checkJobsOfRelease5(nextOfSchedule string) {
	s.checkJobsOfRelease4(nextOfSchedule)

	s.want(s.ids["joined"], storedResult{output: "part a\npart b\n"})
	s.want(s.ids["copied"], storedResult{output: "copy\n"})
	s.want(s.ids["secret"], storedResult{output: "10\n"})
	s.checkCheckpoint()

	if job := s.overview("python"); job.Queued != 2 || job.Tasks[0].Kind != tasks.Python {
		s.t.Errorf("the job python is %+v, want 2 queued calls", job)
	}
}

func (s *storedJobs) checkCheckpoint() {
	round, err := s.client.Retry(s.t.Context(), s.ids["saved"], api.RetryRequest{})
	if err != nil {
		s.t.Fatal(err)
	}
	s.want(round.Run, storedResult{output: "half\n"})
}
