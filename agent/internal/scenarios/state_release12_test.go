//go:build integration && unix

package scenarios

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/leftover"
)

// The script test/compat/store.sh made these archives with release 6230e0f9.

// beforeTimedJobOfRelease12 is less than a minute before the job "timed" starts, in both archives.
var beforeTimedJobOfRelease12 = time.Date(2027, time.January, 9, 18, 6, 12, 0, time.UTC)

func TestJobsThatAnAgentOfRelease12StoredContinue(t *testing.T) {
	testJobsOfRelease12(t, "testdata/agent-6230e0f9.tar.gz", 1)
}

func TestJobsThatKeepersOfRelease12StoredContinue(t *testing.T) {
	testJobsOfRelease12(t, "testdata/keepers-6230e0f9.tar.gz", 3)
}

func testJobsOfRelease12(t *testing.T, archive string, agents int) {
	dir := unpackStoredJobs(t, archive)
	deliveries := openStoredLedger(t, filepath.Join(dir, "ledger"))

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(beforeTimedJobOfRelease12))
		s := openStoredJobs(t, dir, agents)

		s.checkJobsOfRelease12(dir, "2027-01-10 17:", agents)
		s.checkLedger(deliveries)
	})
}

// checkJobsOfRelease12 checks the jobs of the archive that is unpacked in dir.
func (s *storedJobs) checkJobsOfRelease12(dir, nextOfSchedule string, agents int) {
	s.checkJobsOfRelease11(dir, nextOfSchedule, agents)

	s.want(s.ids["anywhere"], storedResult{output: "5\n"})
	s.checkCacheDir()
	s.checkStandardInput()
	s.checkLeftovers()
	s.checkFailedBuilds()
	s.checkFileOutsideProject()
}

// checkCacheDir checks that each job returns only the file that -out names, and not target/object.
func (s *storedJobs) checkCacheDir() {
	s.want(s.ids["compiled"], storedResult{files: map[string]string{"target/app": "first\n"}})
	s.want(s.ids["recompiled"], storedResult{files: map[string]string{"target/app": "second\n"}})
}

// checkStandardInput checks a job that was submitted with a file on standard input, and one with a
// pipe. The pipe wasn't sent, so its task must fail instead of reading an empty input.
func (s *storedJobs) checkStandardInput() {
	s.want(s.ids["fed"], storedResult{output: "input\n"})

	s.await(s.ids["unfed"])
	if task := s.task("unfed"); task.State != tasks.StateFailed {
		s.t.Errorf("the job unfed is %s, want it failed", task.State)
	}
}

// checkLeftovers reads the changes of a failed task. The master has the log, and only the worker has
// the model.
func (s *storedJobs) checkLeftovers() {
	if kept := s.keptChanges("trained"); kept["log"] != "epoch\n" {
		s.t.Errorf("the job trained has the changes %.20q, want log with the line epoch", kept)
	}

	task := s.task("trained")
	if task.LeftChanges == nil {
		s.t.Fatal("the job trained has lost the changes on its worker")
	}

	model, err := s.client.GetFile(s.t.Context(), task.ID, leftover.SetOf(task.LeftChanges.Blob).Blob("model"))
	s.must(err)
	defer model.Close()

	if got, want := len(s.read(model)), 65<<20; got != want {
		s.t.Errorf("the model has %d bytes, want %d", got, want)
	}
}

// checkFailedBuilds retries the first and the last of four failed builds. The last one reads the file
// "library", an earlier result that was sent by its hash. The first one no longer has its inputs.
func (s *storedJobs) checkFailedBuilds() {
	_, err := s.client.Retry(s.t.Context(), s.ids["build1"], api.RetryRequest{})
	if err == nil || !strings.Contains(err.Error(), "retry -project") {
		s.t.Errorf("the retry of build1 gives %v, want an error that suggests retry -project", err)
	}

	round, err := s.client.Retry(s.t.Context(), s.ids["build4"], api.RetryRequest{})
	s.must(err)
	s.want(round.Run, storedResult{exit: 3, output: "object\n4\n"})
}

// checkFileOutsideProject checks that the workers refuse a job that needs the submitter's ../beside.
func (s *storedJobs) checkFileOutsideProject() {
	s.await(s.ids["outside"])
	if task := s.task("outside"); task.Reason != tasks.SetupFailed || !strings.Contains(task.Error, "../beside") {
		s.t.Errorf("the job outside ended with %s (%s), want it refused because of ../beside", task.Reason, task.Error)
	}
}
