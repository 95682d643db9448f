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
	"github.com/scagent/scagent/tasks"
)

// The script test/compat/store.sh made these archives with release 9e6bc524.

// beforeTimedJobOfRelease6 is less than a minute before the start of the job timed, in both archives.
var beforeTimedJobOfRelease6 = time.Date(2026, time.December, 31, 9, 21, 8, 0, time.UTC)

func TestJobsThatAnAgentOfRelease6StoredContinue(t *testing.T) {
	testJobsOfRelease6(t, "testdata/agent-9e6bc524.tar.gz", 1)
}

func TestJobsThatKeepersOfRelease6StoredContinue(t *testing.T) {
	testJobsOfRelease6(t, "testdata/keepers-9e6bc524.tar.gz", 3)
}

func testJobsOfRelease6(t *testing.T, archive string, agents int) {
	dir := unpackStoredJobs(t, archive)

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(beforeTimedJobOfRelease6))
		s := openStoredJobs(t, dir, agents)
		s.checkJobsOfRelease6(dir, "2027-01-01 08:")
		s.checkList()
	})
}

// checkJobsOfRelease6 gets the directory of the archive.
func (s *storedJobs) checkJobsOfRelease6(dir, nextOfSchedule string) {
	s.checkJobsOfRelease5(nextOfSchedule)

	s.want(s.ids["ordered"], storedResult{output: "a\n"}, storedResult{output: "b\n"})
	s.checkReuse()
	s.checkEarlierResults()
	s.checkJoblog(filepath.Join(dir, "joblog"))

	s.checkWholeOutput("long")
	if _, hasSpool := s.ids["spooled"]; hasSpool {
		s.checkWholeOutput("spooled")
	}
}

func (s *storedJobs) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *storedJobs) checkReuse() {
	first, err := s.client.Task(s.t.Context(), s.ids["reusable"])
	s.must(err)

	again, err := s.client.Submit(s.t.Context(), api.SubmitRequest{
		Task:    api.TaskSpec{Kind: tasks.Command, Argv: []string{"sh", "-c", "echo $$; date +%N"}},
		Options: api.OptionsSpec{Reuse: true},
	})
	s.must(err)

	s.want(again.Run, storedResult{output: textOf(first.Stdout)})
}

func (s *storedJobs) checkEarlierResults() {
	round, err := s.client.Retry(s.t.Context(), s.ids["frames"], api.RetryRequest{})
	s.must(err)

	s.want(round.Run, storedResult{output: "1\n2\n", files: map[string]string{"frame1": "1\n", "frame2": "2\n"}})
}

// checkJoblog resumes the job logged. The file has the name of its joblog.
func (s *storedJobs) checkJoblog(file string) {
	joblog, err := os.ReadFile(file)
	s.must(err)

	batch, err := s.client.OpenBatch(s.t.Context(), api.BatchRequest{Joblog: string(joblog), Resumes: true, Rejoinable: true})
	s.must(err)
	defer batch.Close()

	s.must(batch.Add(&api.BatchTask{TaskSpec: api.TaskSpec{
		Kind:       tasks.Command,
		Argv:       []string{"sh", "-c", "cat state 2>/dev/null || { echo half >state; exit 4; }", "a"},
		InputText:  "a",
		Checkpoint: &tasks.Checkpoint{Paths: []string{"state"}},
	}}))
	batch.Seal()

	var event api.StreamEvent
	for event.Result == nil {
		event, err = batch.Next()
		s.must(err)
	}
	if event.Result.State != tasks.StateDone {
		s.t.Errorf("the resumed task is %s, want it done from its checkpoint", event.Result.State)
	}
}

// checkList completes the job listed, whose command was interrupted.
func (s *storedJobs) checkList() {
	preview, err := s.client.PreviewRetry(s.t.Context(), s.ids["listed"], false)
	s.must(err)
	if files := preview.Drafts[3].Files; len(files) != 1 || files[0].Path != "d" {
		s.t.Errorf("the last task of the list lacks %+v, want the file d", files)
	}

	request := api.RetryRequest{Argv: []string{"echo", "{}"}, Drafts: map[uint32]api.DraftFiles{}}
	for index, draft := range preview.Drafts {
		file := tasks.Input{Name: draft.Files[0].Name, Content: tasks.Content{Inline: []byte("late")}}
		request.Drafts[index] = api.DraftFiles{Files: api.RetryFilesOf(&tasks.Task{Inputs: []tasks.Input{file}})}
	}

	round, err := s.client.Retry(s.t.Context(), s.ids["listed"], request)
	s.must(err)

	s.want(round.Run, storedResult{output: "a\n"}, storedResult{output: "b\n"}, storedResult{output: "c\n"}, storedResult{output: "d\n"})
}

func (s *storedJobs) checkWholeOutput(name string) {
	s.await(s.ids[name])
	if attempt := s.overview(name).Tasks[0].Attempt; attempt != 1 {
		s.t.Errorf("the job %s has the result of attempt %d, want the stored one", name, attempt)
	}

	output, err := s.client.Output(s.t.Context(), s.ids[name], "stdout", false)
	s.must(err)
	defer output.Close()

	want := strings.Repeat("line\n", 500_000)
	if got := string(s.read(output)); got != want {
		s.t.Errorf("the job %s has %d bytes of output, want the %d that it has printed", name, len(got), len(want))
	}
}
