package cmdtest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/exec/workdir"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/test/harness/apitest"
)

func WriteFile(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func Getenv(pairs ...string) func(string) string {
	return func(k string) string {
		for _, p := range pairs {
			if name, value, _ := strings.Cut(p, "="); name == k {
				return value
			}
		}
		return ""
	}
}

// WantMessage checks that said, a command's standard error, contains want. If want is empty, said
// must be empty too.
func WantMessage(t *testing.T, said, want string) {
	t.Helper()
	if !strings.Contains(said, want) || want == "" && said != "" {
		t.Errorf("standard error is %q, want %q", said, want)
	}
}

// EditsMeanwhile returns a task body that calls edit once, to simulate a user who changes files
// while the task runs. The task then creates its files with MakeFiles.
func EditsMeanwhile(edit func()) TaskBody {
	edit = sync.OnceFunc(edit)
	return func(_ context.Context, a *execution.Attempt, dir string) tasks.Outcome {
		time.Sleep(20 * time.Millisecond) // file timestamps lag behind the clock
		edit()
		MakeFiles(a, dir)
		return tasks.Outcome{}
	}
}

// CheckMessage fails if the text of an error is empty, longer than 16 KiB or has several lines.
func CheckMessage(t *testing.T, what string, err error) {
	t.Helper()
	if s := printable.Text(err.Error()); s == "" || strings.Contains(s, "\n") || len(s) > 16<<10 {
		t.Errorf("%s: the error is %d bytes long: %.200q", what, len(s), s)
	}
}

// Serve serves an API for the test and returns its address.
func Serve(t *testing.T, h http.Handler) string {
	t.Helper()
	srv := httptest.NewServer(h)
	t.Cleanup(srv.Close)
	return srv.URL
}

// NewAgent starts a fake agent with two workers, which call run for each task. It returns the agent
// and its address.
func NewAgent(t *testing.T, run apitest.Run) (*apitest.Backend, string) {
	t.Helper()
	b := apitest.New(t, run)
	return b, Serve(t, server.NewHandler(b, server.Options{}))
}

// Parsed parses args with the flags that define adds, and returns the resulting options.
func Parsed[O any](define func(*O, *cmdflag.Set), args []string) (*O, error) {
	o := new(O)
	_, err := cmdflag.New(define, o).Parse(args)
	return o, err
}

// UTF16File encodes ASCII text as UTF-16LE with a byte order mark, which is what Windows saves as
// "Unicode".
func UTF16File(text string) string {
	b := []byte("\xff\xfe")
	for i := range len(text) {
		b = append(b, text[i], 0)
	}
	return string(b)
}

// FakeKeepers fakes the keepers for a test. Keepers returns each of Reports in turn and then
// repeats the last, and Keep records its requests.
type FakeKeepers struct {
	mu       sync.Mutex
	Reports  []api.Keepers
	Requests []api.KeepRequest
}

func (f *FakeKeepers) Keepers(context.Context) api.Keepers {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := f.Reports[0]
	if len(f.Reports) > 1 {
		f.Reports = f.Reports[1:]
	}
	return k
}

func (f *FakeKeepers) Keep(_ context.Context, r api.KeepRequest) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.Requests = append(f.Requests, r)
	return nil
}

// keptBackend is a backend with keepers.
type keptBackend struct {
	*apitest.Backend
	keepers *FakeKeepers
}

func (b keptBackend) Keepers(ctx context.Context) api.Keepers { return b.keepers.Keepers(ctx) }

func (b keptBackend) Keep(ctx context.Context, r api.KeepRequest) error {
	return b.keepers.Keep(ctx, r)
}

// KeptAgent starts a fake agent named "nas" whose keepers are f, and returns its address. A request
// for a path in fixed is answered with that value as JSON.
func KeptAgent(t *testing.T, f *FakeKeepers, fixed map[string]any) string {
	b := apitest.New(t, Script)
	b.Self = api.Info{ID: "id-nas", Name: "nas", Release: b.Self.Release}
	h := server.NewHandler(keptBackend{b, f}, server.Options{})
	return Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if v, ok := fixed[r.URL.Path]; ok {
			w.Header().Set("Content-Type", "application/json")
			json.NewEncoder(w).Encode(v)
			return
		}
		h.ServeHTTP(w, r)
	}))
}

var (
	OneKeeper  = api.Keepers{Majority: true, Running: true, Keepers: []api.Keeper{{ID: "id-nas", Name: "nas", State: "leader"}}}
	NoMajority = api.Keepers{Problem: "no majority; start pi", Keepers: []api.Keeper{
		{ID: "id-nas", Name: "nas", State: "follower", Lacks: "a leader", LastEntry: 71},
		{ID: "id-pi", Name: "pi", State: "away", Lacks: "an answer", Since: &api.Time{Time: time.Date(2026, 5, 4, 12, 0, 0, 0, time.Local)}},
	}}
)

// WithSleep returns a runner that extends Script with three commands: "sleep" calls sleep, "hold
// TEXT" writes TEXT and calls sleep, and "big N" writes N bytes.
func WithSleep(sleep apitest.Run) apitest.Run {
	return func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if len(a.Task.Argv) > 0 {
			switch a.Task.Argv[0] {
			case "hold":
				io.WriteString(a.Stdout, a.Task.Argv[1])
				io.WriteString(a.Stderr, "e\n")
				b := *a
				b.Stdout = io.Discard
				return sleep(ctx, &b)
			case "sleep":
				return sleep(ctx, a)
			case "big":
				n := 0
				fmt.Sscan(a.Task.Argv[1], &n)
				io.WriteString(a.Stdout, strings.Repeat("x", n))
				return tasks.Outcome{}
			}
		}
		return Script(ctx, a)
	}
}

// MapScript extends Script with the commands "index", which prints the task's index, and "show",
// which prints its arguments.
func MapScript(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	switch {
	case a.Task.Shell != "":
		fmt.Fprintln(a.Stdout, a.Task.Shell)
		return tasks.Outcome{}
	case len(a.Task.Argv) > 0 && a.Task.Argv[0] == "index":
		fmt.Fprintln(a.Stdout, a.Index, a.Task.Argv[1:])
		return tasks.Outcome{}
	case slices.Equal(a.Task.Argv, []string{"exit", "0"}):
		return tasks.Outcome{}
	case len(a.Task.Argv) > 0 && a.Task.Argv[0] == "show":
		fmt.Fprintf(a.Stdout, "%q\n", a.Task.Argv[1:])
		return tasks.Outcome{}
	}
	return Script(ctx, a)
}

// EnterDir makes a directory with files, and changes to it. The content of each file is its name.
func EnterDir(t *testing.T, names ...string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for _, n := range names {
		if err := os.MkdirAll(filepath.Dir(n), 0o755); err != nil {
			t.Fatal(err)
		}
		WriteText(t, n, n)
	}
}

func WriteText(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func WantFiles(t *testing.T, want map[string]string) {
	t.Helper()
	for name, text := range want {
		if b, err := os.ReadFile(name); err != nil || string(b) != text {
			t.Errorf("%s is %q, %v; want %q", name, b, err, text)
		}
	}

	err := filepath.WalkDir(".", func(path string, e os.DirEntry, err error) error {
		if strings.HasPrefix(e.Name(), ".scagent-") {
			t.Errorf("%s is left over", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// WriteLog is a writer that appends each write to Log, prefixed with Name, so that a test can check
// the order of writes to two streams. Write returns Err.
type WriteLog struct {
	Log  *[]string
	Name string
	Err  error
}

func (o WriteLog) Write(p []byte) (int, error) {
	*o.Log = append(*o.Log, o.Name+string(p))
	return len(p), o.Err
}

// TaskBody simulates the process of a task. dir is the task's work directory.
type TaskBody func(ctx context.Context, a *execution.Attempt, dir string) tasks.Outcome

// ResultLab is an agent whose workers have real work directories.
type ResultLab struct {
	*apitest.Backend
	T    *testing.T
	Addr string
}

// NewResultLab starts a ResultLab whose tasks call run. It also changes to a new directory that
// contains files, as EnterDir does.
func NewResultLab(t *testing.T, run TaskBody, files ...string) *ResultLab {
	l := &ResultLab{T: t}
	cfg := &workdir.Config{Root: t.TempDir()}
	l.Backend = apitest.NewDurable(t, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		a.Open = l.open
		a.Keep = l.keep
		return workdir.Run(ctx, cfg, a, func(d *workdir.Dir, _ *process.Spec) tasks.Outcome { return run(ctx, a, d.Path()) })
	})
	l.Addr = Serve(t, server.NewHandler(l, server.Options{}))
	EnterDir(t, files...)
	return l
}

func (l *ResultLab) open(_ context.Context, c *tasks.Content) (io.ReadCloser, error) {
	f, _, err := l.OpenBlob(c.Blob)
	return f, err
}

func (l *ResultLab) keep(path string) (tasks.Content, error) {
	b, err := os.ReadFile(path)
	if err != nil || len(b) < tasks.MaxInlineBytes {
		return tasks.Content{Inline: b}, err
	}
	hash, size, err := l.Store.Put(context.Background(), bytes.NewReader(b), int64(len(b)), blob.PutOptions{})
	return tasks.Content{Blob: hash, Size: size}, err
}

// Args splits a command line into arguments, and inserts -addr with the agent's address.
func (l *ResultLab) Args(line string) []string {
	words := strings.Fields(line)
	return append([]string{words[0], "-addr", l.Addr}, words[1:]...)
}

// RunLine runs a command line, and returns its output and its messages.
func (l *ResultLab) RunLine(line string, status int) (stdout, stderr string) {
	l.T.Helper()
	c := NewConsole("")
	if got := Run(&c.Env, l.Args(line)); got != status {
		l.T.Fatalf("%s = %d, want %d: %s", line, got, status, &c.Err)
	}
	return strings.TrimSpace(c.Out.String()), c.Err.String()
}

// Deliver runs a submit or map command line, and returns the messages about its result files. If
// the line contains -detach, it also runs wait and fetch.
func (l *ResultLab) Deliver(line string, status int) string {
	l.T.Helper()
	if !strings.Contains(line, "-detach") {
		_, said := l.RunLine(line, status)
		return said
	}

	id, _ := l.RunLine(line, 0)
	l.RunLine("wait "+id, status)
	_, said := l.RunLine("fetch "+id, 0)
	return said
}

// MakeFiles creates a file in dir for each of the task's arguments, with the content "new".
func MakeFiles(a *execution.Attempt, dir string) {
	for _, name := range a.Task.Argv[1:] {
		os.WriteFile(dir+"/"+name, []byte("new"), 0o644) // the test will notice a missing file
	}
}

// DryRunOf returns what map -dry-run prints.
func DryRunOf(t *testing.T, stdin io.Reader, args ...string) (stdout, stderr string) {
	t.Helper()
	con := NewConsole("")
	con.Stdin = stdin
	if status := Run(&con.Env, append([]string{"map", "-dry-run"}, args...)); status != 0 && con.Err.String() == "" {
		t.Errorf("map %q = %d without a message", args, status)
	}
	return con.Out.String(), con.Err.String()
}

// HostScript is a task runner that prints its worker's name. The task fails if its command is
// "fail" or the worker's name, and the command "hang" runs until it is stopped.
func HostScript(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	io.WriteString(a.Stdout, a.Node+"\n")
	switch a.Task.Argv[0] {
	case "hang":
		<-ctx.Done()
	case "grace":
		io.WriteString(a.Stdout, a.Task.Grace.String())
	case "fail", a.Node:
		return tasks.Outcome{Code: tasks.Exit, Exit: 3, Text: "exit status 3"}
	}
	return tasks.Outcome{}
}

// Script runs a task whose argv is "echo TEXT", "fail TEXT", "flaky TEXT",
// "exit N", "cat", "read", "remark TEXT" or "files". A function task returns its first argument.
func Script(_ context.Context, a *execution.Attempt) tasks.Outcome {
	if a.Task.Kind == tasks.Function {
		if len(a.Task.Args) == 0 {
			return tasks.Outcome{Code: tasks.Failed, Text: "no arguments"}
		}
		return tasks.Outcome{Value: a.Task.Args[0], Encoding: tasks.JSON}
	}

	argv := append(a.Task.Argv, "", "")
	failure := tasks.Outcome{Code: tasks.Exit, Exit: 3, Text: "exit status 3"}

	switch argv[0] {
	case "echo /a*":
		return tasks.Outcome{Code: tasks.NotFound, Exit: 127, Text: "echo /a*: no such program"}
	case "echo":
		io.WriteString(a.Stdout, argv[1])
	case "fail":
		io.WriteString(a.Stderr, argv[1])
		return failure
	case "flaky":
		fmt.Fprintf(a.Stdout, "%s %d\n", argv[1], a.N)
		if a.N == 1 {
			return failure
		}
	case "exit":
		fmt.Sscan(argv[1], &failure.Exit)
		return failure
	case "cat":
		io.Copy(a.Stdout, a.Stdin)
	case "read":
		for i := range a.Task.Inputs {
			in := &a.Task.Inputs[i]
			fmt.Fprintf(a.Stdout, "%s %o %d\n", in.Name, in.Mode, in.Len())
		}
	case "remark":
		return tasks.Outcome{Text: argv[1]}
	case "files":
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "d/f", Mode: 0o640, Content: tasks.Content{Inline: []byte(a.Node), Size: int64(len(a.Node))}}}}
	}
	return tasks.Outcome{}
}

// SubmitMany submits n tasks, one after the other, and returns their ids.
func SubmitMany(t *testing.T, addr string, n int, args ...string) (ids []string) {
	t.Helper()
	for range n {
		c := NewConsole("")
		if status := Run(&c.Env, append([]string{"submit", "-addr", addr, "-detach"}, args...)); status != 0 {
			t.Fatal(c.Err.String())
		}
		ids = append(ids, strings.TrimSpace(c.Out.String()))
	}
	return ids
}
