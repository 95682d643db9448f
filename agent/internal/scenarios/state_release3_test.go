//go:build integration && unix

package scenarios

import (
	"bytes"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// The two archives have the state directories of agents of release 27af0c7 that were killed, without the file host.
// They also have the secret of the pool, and a file with the id of each job. These commands made the jobs, each with
// -detach and -name:
//
//	ended     submit -out small.txt -out large.txt -shell 'echo made; echo small >small.txt; yes large | head -n 20000 >large.txt'
//	failed    submit -out half.txt -shell 'echo half >half.txt; echo because >&2; exit 3'
//	keyed     submit -key build-17 -- echo once
//	map       map -out p{}.txt -- sh -c 'echo {} >p{}.txt; [ {} != 2 ]' ::: 1 2 3
//	retried   map -out r{}.txt -- sh -c '[ {} != b ] && echo {} >r{}.txt' ::: a b
//	round     retry $retried -- sh -c 'echo again {} >r{}.txt'
//	timed     submit -at +1h -in in.txt -out t.txt -shell 'cp in.txt t.txt'
//	waiting   submit -after $ended,$timed -in $ended:small.txt -in $timed:t.txt -- cat small.txt t.txt
//	schedule  submit -at +1s -every 24h -- echo tick
//
// The schedule had run once, and no file was fetched.

// beforeTimedJob is less than a minute before the start of the job timed, in both archives.
var beforeTimedJob = time.Date(2026, time.December, 26, 16, 5, 20, 0, time.UTC)

func TestJobsThatAnAgentOfRelease3StoredContinue(t *testing.T) {
	t.Parallel()
	testStoredJobs(t, "testdata/agent-27af0c7.tar.gz", 1)
}

func TestJobsThatKeepersOfRelease3StoredContinue(t *testing.T) {
	t.Parallel()
	testStoredJobs(t, "testdata/keepers-27af0c7.tar.gz", 3)
}

func unpackStoredJobs(t *testing.T, archive string) (dir string) {
	dir = t.TempDir()
	if out, err := exec.Command("tar", "xzf", archive, "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
	return dir
}

func testStoredJobs(t *testing.T, archive string, agents int) {
	dir := unpackStoredJobs(t, archive)

	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(beforeTimedJob))
		s := openStoredJobs(t, dir, agents)

		s.checkEnded()
		s.checkKey()
		s.checkRetry()
		s.checkWaiting()
		s.checkSchedule("2026-12-27 15:0")
	})
}

// storedJobs is a pool that has opened an archive.
type storedJobs struct {
	t      *testing.T
	client *client.Client
	ids    map[string]tasks.ID // by the name of the job
}

func openStoredJobs(t *testing.T, dir string, agents int) *storedJobs {
	// agenttest recognizes a bubble by its year, so it does not wait for the last probes here.
	t.Cleanup(func() { time.Sleep(time.Minute) })

	c := agenttest.New(t, agents, func(_ int, cfg *agent.Config) {
		cfg.Cluster = agent.DefaultConfig().Cluster
		cfg.StateDir = filepath.Join(dir, cfg.Name)
		cfg.SecretFile = filepath.Join(dir, "secret")
	})
	c.WaitMembers(t)

	pool := &agentlab.KeptPool{Cluster: c, T: t}
	if agents > 1 {
		pool.AwaitKeepers(agents)
	}

	list, err := os.ReadFile(filepath.Join(dir, "ids"))
	if err != nil {
		t.Fatal(err)
	}

	s := &storedJobs{t: t, client: pool.ClientOf("root", 1), ids: map[string]tasks.ID{}}
	for line := range strings.Lines(string(list)) {
		name, id, _ := strings.Cut(strings.TrimSpace(line), " ")
		if s.ids[name], err = tasks.ParseID(id); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// storedResult is the expected result of a task.
type storedResult struct {
	exit   int
	output string // standard output, then standard error
	files  map[string]string
}

func (s *storedJobs) checkEnded() {
	large := strings.Repeat("large\n", 20000)
	s.want(s.ids["ended"], storedResult{output: "made\n", files: map[string]string{"small.txt": "small\n", "large.txt": large}})
	s.want(s.ids["failed"], storedResult{exit: 3, output: "because\n", files: map[string]string{"half.txt": "half\n"}})
	s.want(s.ids["keyed"], storedResult{output: "once\n"})
	s.want(s.ids["map"],
		storedResult{files: map[string]string{"p1.txt": "1\n"}},
		storedResult{exit: 1, files: map[string]string{"p2.txt": "2\n"}},
		storedResult{files: map[string]string{"p3.txt": "3\n"}})
	s.want(s.ids["retried"], storedResult{files: map[string]string{"ra.txt": "a\n"}}, storedResult{exit: 1})
	s.want(s.ids["round"], storedResult{files: map[string]string{"rb.txt": "again b\n"}})
}

func (s *storedJobs) checkKey() {
	again, err := s.client.Submit(s.t.Context(), api.SubmitRequest{
		Task:    api.TaskSpec{Kind: tasks.Command, Argv: []string{"echo", "twice"}},
		Options: api.OptionsSpec{Key: "build-17"},
	})
	if err != nil {
		s.t.Fatal(err)
	}

	if got, want := again.Tasks[0].ID, s.ids["keyed"]; got != want {
		s.t.Errorf("a submission with the stored key returns %s, want %s", got, want)
	}
}

func (s *storedJobs) checkRetry() {
	round, err := s.client.Retry(s.t.Context(), s.ids["map"], api.RetryRequest{Argv: []string{"sh", "-c", "echo mended {} >p{}.txt"}})
	if err != nil {
		s.t.Fatal(err)
	}
	s.want(round.Run, storedResult{files: map[string]string{"p2.txt": "mended 2\n"}})
}

func (s *storedJobs) checkWaiting() {
	for _, name := range []string{"timed", "waiting"} {
		if run, err := s.client.Run(s.t.Context(), s.ids[name]); err != nil || run.Queued != 1 {
			s.t.Errorf("the job %s is %+v, %v; want it queued", name, run.RunSummary, err)
		}
	}

	s.want(s.ids["waiting"], storedResult{output: "small\ninput\n"})
	s.want(s.ids["timed"], storedResult{files: map[string]string{"t.txt": "input\n"}})
}

func (s *storedJobs) checkSchedule(next string) {
	schedule, err := s.client.Task(s.t.Context(), s.ids["schedule"])
	if err != nil {
		s.t.Fatal(err)
	}
	if schedule.State != tasks.StateQueued || !strings.Contains(schedule.Waits, "next at "+next) {
		s.t.Errorf("the schedule is %s and waits with %q; want it queued until the next day", schedule.State, schedule.Waits)
	}

	all, err := s.client.Tasks(s.t.Context(), client.Filter{})
	if err != nil {
		s.t.Fatal(err)
	}
	runs := slices.DeleteFunc(all, func(k api.TaskStatus) bool { return k.Name != "schedule" || k.ID == schedule.ID })
	if len(runs) != 1 {
		s.t.Fatalf("the schedule has %d runs, want 1", len(runs))
	}
	s.want(runs[0].ID, storedResult{output: "tick\n"})
}

// want waits for a run, and compares the results of its tasks.
func (s *storedJobs) want(id tasks.ID, want ...storedResult) {
	s.t.Helper()
	s.await(id)

	run, err := s.client.RunTasks(s.t.Context(), id)
	if err != nil {
		s.t.Fatal(err)
	}
	if len(run.Tasks) != len(want) {
		s.t.Fatalf("run %s has %d tasks, want %d", id, len(run.Tasks), len(want))
	}

	for i, w := range want {
		task := &run.Tasks[i]
		state := tasks.StateDone
		if w.exit != 0 {
			state = tasks.StateFailed
		}
		if task.State != state || task.ExitCode != w.exit {
			s.t.Errorf("task %d of %s is %s with %d (%s), want %s with %d", i, task.Name, task.State, task.ExitCode, task.Error, state, w.exit)
		}

		if got := textOf(task.Stdout) + textOf(task.Stderr); got != w.output {
			s.t.Errorf("task %d of %s has the output %q, want %q", i, task.Name, got, w.output)
		}
		if got := s.files(task); !maps.Equal(got, w.files) {
			s.t.Errorf("task %d of %s has the files %.20q, want %.20q", i, task.Name, got, w.files)
		}
	}
}

func (s *storedJobs) await(id tasks.ID) {
	s.t.Helper()
	stream, err := s.client.AwaitRun(s.t.Context(), id)
	if err != nil {
		s.t.Fatal(err)
	}
	defer stream.Close()

	for err == nil {
		_, err = stream.Next()
	}
	if err != io.EOF {
		s.t.Fatal(err)
	}
}

func textOf(output *string) string {
	if output == nil {
		return ""
	}
	return *output
}

// files returns the contents of the files of a task, by name.
func (s *storedJobs) files(task *api.TaskStatus) map[string]string {
	files := map[string]string{}
	for _, out := range task.Outputs {
		content := out.ContentBase64
		if out.Blob != "" {
			r, err := s.client.GetFile(s.t.Context(), task.ID, out.Blob)
			if err != nil {
				s.t.Fatal(err)
			}
			content = s.read(r)
			r.Close()
		}

		if out.Type == api.TypeTree {
			s.addTree(files, filetree.NewReader(bytes.NewReader(content)))
		} else {
			files[out.Name] = string(content)
		}
	}
	return files
}

func (s *storedJobs) addTree(files map[string]string, r *filetree.Reader) {
	for {
		entry, note, err := r.Next()
		if err == io.EOF {
			return
		}
		if err != nil {
			s.t.Fatal(err)
		}

		if note == "" && entry.Mode.IsRegular() && !entry.Apart {
			files[entry.Name] = string(s.read(r.File(&entry)))
		}
	}
}

func (s *storedJobs) read(r io.Reader) []byte {
	content, err := io.ReadAll(r)
	if err != nil {
		s.t.Fatal(err)
	}
	return content
}
