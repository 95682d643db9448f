//go:build integration && unix

package scenarios

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/port/memnet"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/reuse/digest"
)

// Reuse keys and the keys of setups follow from the tasks that a caller builds. So a change of these tasks makes users lose
// stored results. After an intended change: go test -tags integration ./command/internal/scenarios -run TestRequestsAreAsRecorded -update

// recorder has the requests of commands, and the tasks that workers get. All programs fail, and all setups succeed.
type recorder struct {
	*savingPool
	describe func(context.Context, *execution.Attempt, *process.Spec) string

	mu       sync.Mutex
	requests []string
	tasks    []string
}

type recordingHost struct {
	*memnet.Host
	r *recorder
}

func (h recordingHost) RunProgram(ctx context.Context, a *execution.Attempt, spec *process.Spec) tasks.Outcome {
	if slices.Contains(spec.Argv, "prepare") {
		return tasks.Outcome{}
	}

	h.r.add(&h.r.tasks, h.r.describe(ctx, a, spec))
	return tasks.Outcome{Code: tasks.Exit, Exit: 1}
}

func withRecorder(t *testing.T, keepers []string, test func(*testing.T, *recorder)) {
	r := &recorder{}
	records := func(_ int, cfg *agent.Config) { cfg.Network = recordingHost{cfg.Network.(trainingHost).Host, r} }

	inSavingPool(t, keepers, func(t *testing.T, p *savingPool) {
		r.savingPool = p
		p.api = r.recording(p.api)
		test(t, r)
	}, records)
}

func (r *recorder) add(list *[]string, line string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	*list = append(*list, line)
}

// take waits for all jobs, and returns what was recorded since the last call.
func (r *recorder) take() (requests, tasks []string) {
	time.Sleep(5 * time.Second)

	r.mu.Lock()
	defer r.mu.Unlock()

	requests, r.requests = r.requests, nil
	tasks, r.tasks = r.tasks, nil
	slices.Sort(tasks)
	return requests, tasks
}

var submissionPath = regexp.MustCompile(`^/v1/(tasks|batches|tasks/\w+/retry)$`)

func (r *recorder) recording(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Method != http.MethodPost || !submissionPath.MatchString(req.URL.Path) || req.URL.Query().Has("dry_run") {
			next.ServeHTTP(w, req)
			return
		}

		var body cmdtest.Buffer
		req.Body = io.NopCloser(io.TeeReader(req.Body, &body))
		next.ServeHTTP(w, req)

		sources, _ := url.QueryUnescape(req.Header.Get(api.SourcesHeader))
		head := fmt.Sprintf("sources %q, packing %q\n", sources, req.Header.Get(api.PackingHeader))
		if syntax := req.Header.Get(api.SyntaxHeader); syntax != "" {
			head += "syntax " + syntax + "\n"
		}
		r.add(&r.requests, head+strings.TrimSpace(body.String()))
	})
}

// writeProject writes the user's files, with fixed modes and times. Each contains a version and its name.
func (r *recorder) writeProject(version string) {
	for _, name := range []string{"f.py", "run.sh", "lib/one", "lib/deep/two", "data/p.txt", "data/q.txt", "a.txt", "b.txt", "c.txt", "a/x.txt", "b/x.txt", "c/x.txt"} {
		r.must(os.MkdirAll(filepath.Dir(name), 0o755))
		r.must(os.WriteFile(name, []byte("#!/bin/sh "+version+name), 0o644))
	}

	r.must(filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Chmod(path, 0o755), os.Chtimes(path, time.Time{}, time.Unix(1000, 0)))
	}))
}

// reuseKey returns the sum from which the agent makes the key of -reuse.
func reuseKey(ctx context.Context, a *execution.Attempt, _ *process.Spec) string {
	sum, err := reuse.Sum(&tasks.Submission{Task: *a.Task}, func(c *tasks.Content) (*digest.Tree, error) {
		packed, err := a.Open(ctx, c)
		if err != nil {
			return nil, err
		}
		defer packed.Close()

		return digest.ReadTree(ctx, packed, nil)
	})
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("key %x", sum[:8])
}

// taskAndKey serves the Go API, which sends no request.
func taskAndKey(ctx context.Context, a *execution.Attempt, spec *process.Spec) string {
	text, _ := json.Marshal(api.TaskSpec(*a.Task)) // an empty text differs from the record
	return string(text) + " " + reuseKey(ctx, a, spec)
}

// fileFlags are the flags for the files of all tasks, and for those of each input.
var fileFlags = []struct{ shared, own string }{
	{"-in data/p.txt", "-in {}.txt"},
	{"-in lib -exclude two", "-in {}"},
	{"-in data/*.txt", "-in {}/*.txt"},
}

const callFlags = "-py f.py:work -interpreter fake"

var crossedFlags = []string{"", "-setup prepare", "-relative", callFlags, "-setup prepare -relative " + callFlags}

// singleLines have the rules that the crossed flags do not reach.
var singleLines = []string{
	"submit -out r -out-dir results -stdin -file run.sh -in .:.",
	"submit -detach -out-temp r -out-dir results -setup prepare -setup-in lib -in a.txt work",
	"submit -reuse -in lib -py lib/one:work -interpreter fake",
	"map -reuse -in lib -in {} work ::: a",
	"map -out {}/*.o -out-temp {}.t -out-dir results -checkpoint state -stdin {}.txt work ::: a",
	"map -out log -out {}.o:to/{} -out-temp t -stdin a.txt -file run.sh ::: a",
	"map -detach -in lib -out log work ::: a",
	"map -relative -in . -in {}.txt -N 2 work ::: a b",
	"map -relative -in {} -out made/{} " + callFlags + " ::: missing",
}

func TestRequestsAreAsRecorded(t *testing.T) {
	golden, err := filepath.Abs("testdata/requests.txt")
	if err != nil {
		t.Fatal(err)
	}

	var got strings.Builder
	withRecorder(t, nil, func(t *testing.T, r *recorder) {
		r.writeProject("")
		r.recordCommands(&got)
		r.recordGoJobs(&got)
	})

	if *update {
		cmdtest.WriteText(t, golden, got.String())
	}
	recorded, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}

	want := strings.Split(string(recorded), "\n\n")
	for i, entry := range strings.Split(got.String(), "\n\n") {
		if wanted := want[min(i, len(want)-1)]; entry != wanted {
			t.Errorf("got\n%s\nwant\n%s", entry, wanted)
		}
	}
}

// The bytes of a tree depend on the file system. The key covers its files.
var varyingText = regexp.MustCompile(`(tree_\w+":")[^"]+|2000-01-01T[\d:.]+(Z|[+-][\d:]+)|"place":"[^\\]*`)

// writeEntry writes what a step has caused, without the parts that differ between runs.
func (r *recorder) writeEntry(to io.Writer, step string) {
	requests, tasks := r.take()
	text := strings.Join(slices.Concat(requests, tasks), "\n")

	dir, _ := os.Getwd()
	resolved, _ := filepath.EvalSymlinks(dir)
	text = strings.NewReplacer(resolved, "DIR", dir, "DIR", time.Unix(1000, 0).Format(time.RFC3339), "OLD", "1970-01-01T00:16:40Z", "OLD").Replace(text)
	fmt.Fprintf(to, "$ %s\n%s\n\n", strings.Join(strings.Fields(step), " "), varyingText.ReplaceAllString(text, "${1}…"))
}

func (r *recorder) recordCommands(to io.Writer) {
	r.describe = reuseKey
	record := func(format string, a ...any) {
		line := fmt.Sprintf(format, a...)
		r.runWords(line)
		r.writeEntry(to, line)
	}

	for _, files := range fileFlags {
		for _, flags := range crossedFlags {
			record("submit -detach %s %s -out made/r 1", files.shared, flags)
			record("retry %s last", files.shared)
			record("map -detach %s %s %s -env I={} -out made/{} 1 ::: a", files.shared, files.own, flags)
			record("retry %s -in {} last", files.shared)

			if !strings.Contains(flags, callFlags) {
				line := fmt.Sprintf("calls %s %s -out made/r %s", files.shared, flags, callFlags)
				r.call(line)
				r.writeEntry(to, line)
			}
		}
	}

	for _, line := range singleLines {
		record("%s", line)
	}

	r.must(os.Rename("c", "missing"))
	r.must(os.Chtimes("missing", time.Time{}, time.Unix(1000, 0)))
	record("retry last")
}

// call runs scagent calls with one call, which has a file and a variable.
func (r *recorder) call(line string) {
	const requests = `{"id":1,"args":[1],"files":{"own":"a.txt"},"env":{"I":"a"}}` + "\n" + `{"end":true}` + "\n"

	staysOpen, end := io.Pipe()
	defer end.Close()

	c := cmdtest.NewConsole("")
	c.Env.Stdin = io.MultiReader(strings.NewReader(requests), staysOpen)
	c.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(r.api), nil }
	<-openOn(c, line).status
}

func (r *recorder) recordGoJobs(to io.Writer) {
	r.describe = taskAndKey
	ctx := r.t.Context()
	jobs := r.Agent(submitter).Jobs()

	kinds := map[string]tasks.Task{
		"command":  {Argv: []string{"work"}, OutputsTemp: []string{"t"}},
		"setup":    {Argv: []string{"work"}, Setup: &tasks.Setup{Line: "prepare"}},
		"function": {Kind: tasks.Python, Name: "work", Interpreter: "fake", Callee: &tasks.Callee{File: "f.py"}},
	}

	for _, paths := range [][2]string{{"data/p.txt", "a.txt"}, {"lib", "a"}} {
		for _, kind := range slices.Sorted(maps.Keys(kinds)) {
			spec := agent.JobSpec{Task: kinds[kind], Files: []agent.File{{Path: paths[0]}}}
			spec.Task.Outputs = []string{"made/r"}
			spec.Task.Inputs = []tasks.Input{{Name: "f.py", Content: tasks.Content{Inline: []byte("given")}}}

			job, err := jobs.Submit(ctx, spec)
			r.must(err)
			r.writeEntry(to, fmt.Sprint("Submit ", kind, paths))

			r.must(jobs.Retry(ctx, job.Run, agent.RetrySpec{Files: spec.Files}))
			r.writeEntry(to, "Retry")

			item := agent.BatchItem{Env: map[string]string{"I": "a"}, Files: []agent.File{{Path: paths[1]}}}
			_, err = jobs.SubmitBatch(ctx, spec, []agent.BatchItem{item})
			r.must(err)
			r.writeEntry(to, "SubmitBatch")
		}
	}
}
