//go:build integration && unix

package scenarios

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// The script test/compat/store.sh made these archives with release 7133ab69.

// beforeTimedJobOfRelease7 is less than a minute before the start of the job timed, in both archives.
var beforeTimedJobOfRelease7 = time.Date(2027, time.January, 1, 4, 50, 10, 0, time.UTC)

func TestJobsThatAnAgentOfRelease7StoredContinue(t *testing.T) {
	testJobsOfRelease7(t, "testdata/agent-7133ab69.tar.gz", 1)
}

func TestJobsThatKeepersOfRelease7StoredContinue(t *testing.T) {
	testJobsOfRelease7(t, "testdata/keepers-7133ab69.tar.gz", 3)
}

func testJobsOfRelease7(t *testing.T, archive string, agents int) {
	dir := unpackStoredJobs(t, archive)

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(beforeTimedJobOfRelease7))
		s := openStoredJobs(t, dir, agents)
		s.checkJobsOfRelease7(dir, "2027-01-02 03:")
	})
}

// checkJobsOfRelease7 gets the directory of the archive.
func (s *storedJobs) checkJobsOfRelease7(dir, nextOfSchedule string) {
	s.checkForgotten()
	s.checkJobsOfRelease6(dir, nextOfSchedule)

	s.checkListWithFiles()
	s.checkProjects()
	s.checkRenewed()
}

// checkForgotten also drops the job from the ids, because the other checks expect that all jobs exist.
func (s *storedJobs) checkForgotten() {
	id := s.ids["forgotten"]
	delete(s.ids, "forgotten")

	again, err := s.client.Submit(s.t.Context(), api.SubmitRequest{
		Task:    api.TaskSpec{Kind: tasks.Command, Argv: []string{"true"}},
		Options: api.OptionsSpec{Key: "build-18"},
	})
	s.must(err)

	if again.Run != id && (len(again.Tasks) == 0 || again.Tasks[0].ID != id) {
		s.t.Errorf("a submission with the key of a forgotten job returns %+v, want %s", again, id)
	}
}

// checkListWithFiles completes the job listed, whose command had sent all files when it was interrupted.
func (s *storedJobs) checkListWithFiles() {
	round, err := s.client.Retry(s.t.Context(), s.ids["listed"], api.RetryRequest{Argv: []string{"ls", "{}"}})
	s.must(err)

	s.want(round.Run, storedResult{output: "a\n"}, storedResult{output: "b\n"}, storedResult{output: "c\n"}, storedResult{output: "d\n"})
}

func (s *storedJobs) checkProjects() {
	s.want(s.ids["project"], storedResult{files: map[string]string{"changed": "sent\nmore\n", "new": "made\n"}})
	s.want(s.ids["unbuilt"], storedResult{files: map[string]string{"joined": "sent\nsent\n"}})

	round, err := s.client.Retry(s.t.Context(), s.ids["broken"], api.RetryRequest{Argv: []string{"cp", "removed", "{}"}})
	s.must(err)

	s.want(round.Run, storedResult{files: map[string]string{"b": "sent\n"}})
}

func (s *storedJobs) checkRenewed() {
	first, err := s.client.Task(s.t.Context(), s.ids["renewed"])
	s.must(err)

	again, err := s.client.Submit(s.t.Context(), api.SubmitRequest{
		Task:    api.TaskSpec{Kind: tasks.Command, Argv: []string{"sh", "-c", "echo renewed $$"}},
		Options: api.OptionsSpec{Reuse: true},
	})
	s.must(err)

	s.want(again.Run, storedResult{output: textOf(first.Stdout)})
}
