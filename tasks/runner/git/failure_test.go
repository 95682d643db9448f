//go:build unix

package git_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/runner/git"
	"github.com/scagent/scagent/test/harness/suite"
)

// closedPort returns an address where nothing listens.
func closedPort(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

func TestCloneErrorsNameTheCause(t *testing.T) {
	r := newRepo(t)
	empty := filepath.Join(t.TempDir(), "empty")
	if err := exec.Command("git", "init", "-q", "--bare", empty).Run(); err != nil {
		t.Fatal(err)
	}
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch {
		case strings.HasPrefix(q.URL.Path, "/private"):
			w.Header().Set("WWW-Authenticate", `Basic realm="x"`)
			w.WriteHeader(http.StatusUnauthorized)
		case strings.HasPrefix(q.URL.Path, "/forbidden"):
			w.WriteHeader(http.StatusForbidden)
		case strings.HasPrefix(q.URL.Path, "/broken"):
			w.WriteHeader(http.StatusBadGateway)
		case strings.HasPrefix(q.URL.Path, "/redirect"):
			http.Redirect(w, q, r.url(), http.StatusFound)
		default:
			http.NotFound(w, q)
		}
	}))
	t.Cleanup(web.Close)
	w := newWorker(t, nil)
	closed := closedPort(t)
	for _, c := range []struct {
		name, url, ref string
		code           tasks.Code
		text           string
	}{
		{"no repository", r.url() + "x", "", tasks.BadInput, " doesn't exist: "},
		{"no repository at a path", "/no/such/repo", "", tasks.BadInput, "repository /no/such/repo doesn't exist: "},
		{"no repository on the web", web.URL + "/u/r", "", tasks.BadInput, " doesn't exist: "},
		{"a private one", web.URL + "/private", "", tasks.BadInput, "needs authentication: "},
		{"a forbidden one", web.URL + "/forbidden", "", tasks.BadInput, "needs authentication: "},
		{"a broken server", web.URL + "/broken", "", tasks.Internal, "this worker can't reach repository "},
		{"redirected to a file", web.URL + "/redirect", "", tasks.BadInput, "redirects to another URL: "},
		{"no such host", "https://host.invalid/u/r", "", tasks.Internal, "this worker can't reach repository https://host.invalid/u/r: "},
		{"no server", "http://" + closed + "/u/r", "", tasks.Internal, "this worker can't reach repository "},
		{"no git server", "git://" + closed + "/u/r", "", tasks.Internal, "this worker can't reach repository "},
		{"empty", "file://" + empty, "", tasks.BadInput, "is empty or has no default branch"},
		{"no branch in an empty one", "file://" + empty, "main", tasks.BadInput, `has no branch, tag or commit "main"`},
		{"no such ref", r.url(), "v9", tasks.BadInput, ` has no branch, tag or commit "v9"`},
		{"no such commit", r.url(), "0123abc", tasks.BadInput, ` has no branch, tag or commit "0123abc"`},
		{"an option as ref", r.url(), "--exec=x", tasks.BadInput, `invalid ref "--exec=x": expected`},
		{"a tree as ref", r.url(), "HEAD:..", tasks.BadInput, "expected a branch"},
		{"an earlier ref", r.url(), "@{-1}", tasks.BadInput, "expected a branch"},
		{"an option as URL", "--upload-pack=touch /tmp/scagent-git-test", "", tasks.BadInput, "can't start with -"},
		{"a helper as URL", "ext::sh -c touch% /tmp/scagent-git-test", "", tasks.BadInput, "expected USER/REPO"},
		{"no URL", "", "", tasks.BadInput, "is missing"},
		{"a password", "https://u:secret@h/r", "", tasks.BadInput, "contains credentials"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got := w.shell(c.url, c.ref, "echo ran")
			if got.Code != c.code || !strings.Contains(got.Text, c.text) || got.stdout != "" || len(got.Steps) > 0 {
				t.Errorf("Run = %v %q, want %v %q", got.Code, got.Text, c.code, c.text)
			}
		})
	}
	t.Cleanup(func() {
		if _, err := os.Lstat("/tmp/scagent-git-test"); err == nil {
			t.Error("a URL was run")
		}
	})
}

func TestSSHErrorsNameTheCause(t *testing.T) {
	suite.Needs(t, "git")
	bin := t.TempDir()
	for _, n := range []string{"git", "sh"} {
		real, err := exec.LookPath(n)
		if err == nil {
			err = os.Symlink(real, filepath.Join(bin, n))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", bin)
	if got := newWorker(t, nil).shell("git@127.0.0.1:u/r", "", "echo ran"); got.Code != tasks.NotFound || !strings.Contains(got.Text, "ssh isn't installed on this worker") {
		t.Errorf("without ssh: %+v", got)
	}
	fake := "#!/bin/sh\necho \"$*\" >" + bin + "/args\necho 'me@host: Permission denied (publickey).' >&2\nexit 255\n"
	if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte(fake), 0o755); err != nil {
		t.Fatal(err)
	}
	if got := newWorker(t, nil).shell("git@127.0.0.1:u/r", "", "echo ran"); got.Code != tasks.BadInput || !strings.Contains(got.Text, "needs authentication") {
		t.Errorf("without a key: %+v", got)
	}
	if b, err := os.ReadFile(bin + "/args"); err != nil || !strings.Contains(string(b), "BatchMode=yes") {
		t.Errorf("ssh was run with %q, %v", b, err)
	}
}

func TestInvalidTasksAreErrors(t *testing.T) {
	t.Parallel()
	r := newRepo(t)
	w := newWorker(t, nil)
	for text, task := range map[string]tasks.Task{
		"pre or post command is empty":      {Argv: []string{"a"}, Pre: [][]string{{}}},
		"a pre or post command is empty":    {Argv: []string{"a"}, Post: [][]string{{""}}},
		"start with SCAGENT_":               {Argv: []string{"a"}, Env: map[string]string{"SCAGENT_X": "1"}},
		"points outside the work directory": {Argv: []string{"a"}, Inputs: []tasks.Input{{Name: "../x"}}},
	} {
		task.URL = r.url()
		if got := w.run(t.Context(), task); got.Code != tasks.BadInput || !strings.Contains(got.Text, text) {
			t.Errorf("Run = %v %q, want %q", got.Code, got.Text, text)
		}
	}
	w = newWorker(t, func(c *git.Config) { c.AllowFile = false })
	for _, url := range []string{r.url(), r.dir} {
		if got := w.shell(url, "", "echo ran"); got.Code != tasks.Refused || !strings.Contains(got.Text, "this worker doesn't allow cloning from its own file system") {
			t.Errorf("a file where none is allowed: %+v", got)
		}
	}
}

func TestMissingGitIsNotFound(t *testing.T) {
	r := newRepo(t)
	w := newWorker(t, func(c *git.Config) { c.Git = "no-such-git" })
	if got := w.shell(r.url(), "", "echo ran"); got.Code != tasks.NotFound || got.Exit != 127 || !strings.Contains(got.Text, "git isn't available on this worker") {
		t.Errorf("%+v", got)
	}
}

// serve returns a web server with the repository, at /project.git.
func serve(t *testing.T, r *repo) *httptest.Server {
	t.Helper()
	exe, err := exec.Command("git", "--exec-path").Output()
	if err != nil {
		t.Fatal(err)
	}
	web := httptest.NewServer(&cgi.Handler{Path: filepath.Join(strings.TrimSpace(string(exe)), "git-http-backend"), Logger: nil, Stderr: io.Discard,
		Env: []string{"GIT_PROJECT_ROOT=" + filepath.Dir(r.dir), "GIT_HTTP_EXPORT_ALL=1", "GIT_CONFIG_NOSYSTEM=1", "HOME=" + r.dir}})
	t.Cleanup(web.Close)
	return web
}

// A redirect must not lead to a host that is not allowed either.
func TestOnlyAllowedHostsAndSchemesAreCloned(t *testing.T) {
	t.Parallel()
	web := serve(t, newRepo(t)) // at 127.0.0.1
	elsewhere := strings.Replace(web.URL, "127.0.0.1", "localhost", 1)
	redirect := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		http.Redirect(w, q, elsewhere+q.URL.RequestURI(), http.StatusMovedPermanently)
	}))
	t.Cleanup(redirect.Close)
	w := newWorker(t, func(c *git.Config) { c.Schemes, c.Hosts = []string{"http"}, []string{"127.0.0.1"} })
	for _, c := range []struct {
		name, url string
		code      tasks.Code
		text      string
	}{
		{"what is listed", web.URL + "/project.git", tasks.OK, ""},
		{"another host", elsewhere + "/project.git", tasks.Refused, "git_host_not_allowed: "},
		{"another scheme", "https://127.0.0.1/project.git", tasks.Refused, "git_scheme_not_allowed: "},
		{"GitHub for short", "u/r", tasks.Refused, "git_scheme_not_allowed: "},
		{"ssh for short", "127.0.0.1:r", tasks.Refused, "git_scheme_not_allowed: "},
		{"a file", "file:///srv/r", tasks.Refused, "git_scheme_not_allowed: "},
		{"a path", "/srv/r", tasks.Refused, "git_scheme_not_allowed: "},
		{"by a redirect", redirect.URL + "/project.git", tasks.BadInput, "redirects to another URL"},
	} {
		if got := w.shell(c.url, "", "cat f"); got.Code != c.code || !strings.Contains(got.Text, c.text) || (got.stdout == "two") != (c.code == tasks.OK) {
			t.Errorf("%s: %v %q, printed %q; want %v %q", c.name, got.Code, got.Text, got.stdout, c.code, c.text)
		}
	}
}

// TestFetchedTagWorksWithoutTheServer clones from a web server that then stops.
func TestFetchedTagWorksWithoutTheServer(t *testing.T) {
	t.Parallel()
	r := newRepo(t)
	web := serve(t, r)
	w := newWorker(t, nil)
	url := web.URL + "/project.git"
	if got := w.shell(url, "", "cat f"); got.stdout != "two" {
		t.Fatalf("over http: %+v", got)
	}
	web.Close()
	id := r.git("rev-parse", "feature/x")
	for _, ref := range []string{"v1.1", "refs/tags/v1.0"} {
		got := w.shell(url, ref, "cat f")
		if got.Code != tasks.OK || got.stdout != "one" || !strings.HasSuffix(got.stderr, "\n") ||
			!strings.HasPrefix(got.stderr, "scagent: warning: using tag "+ref+" from an earlier fetch\nscagent: note: this worker can't reach repository "+url+": ") {
			t.Errorf("%s: %+v", ref, got)
		}
	}
	if got := w.shell(url, id, "cat f"); got.stdout != "three" || got.stderr != "" {
		t.Errorf("full id: %+v", got)
	}
	for _, ref := range []string{"", "main", "v9"} {
		if got := w.shell(url, ref, "cat f"); got.Code != tasks.Internal || !strings.Contains(got.Text, "this worker can't reach") {
			t.Errorf("%q: %+v", ref, got)
		}
	}
}

// A server prepares the pack of a large repository in silence.
func TestCloneWaitsForSilentServer(t *testing.T) {
	suite.Long(t)
	t.Parallel()
	pack := serve(t, newRepo(t)).Config.Handler
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.Method == http.MethodPost {
			time.Sleep(25 * time.Second)
		}
		pack.ServeHTTP(w, q)
	}))
	t.Cleanup(slow.Close)
	if got := newWorker(t, nil).shell(slow.URL+"/project.git", "", "cat f"); got.stdout != "two" {
		t.Errorf("%+v", got)
	}
}

func TestStopEndsTheCommands(t *testing.T) {
	t.Parallel()
	r := newRepo(t)
	for _, c := range []struct {
		name string
		task tasks.Task
	}{
		{"pre", tasks.Task{Pre: [][]string{{"sh", "-c", "echo ready; sleep 100"}}, Argv: []string{"echo", "ran"}}},
		{"command", tasks.Task{Shell: "echo ready; sleep 100", Post: [][]string{{"echo", "ran"}}}},
		{"post", tasks.Task{Shell: "true", Post: [][]string{{"sh", "-c", "echo ready; sleep 100"}, {"echo", "ran"}}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorker(t, nil)
			ctx, cancel := context.WithCancelCause(t.Context())
			c.task.URL = r.url()
			out := &buffer{on: func() { cancel(&tasks.StopError{Reason: tasks.StopTimeout, After: time.Minute}) }}
			got := w.Run(ctx, attempt(&c.task, out, &buffer{}))
			if got.Code != tasks.Timeout || got.Text != "timed out after 1m0s" || out.String() != "ready\n" {
				t.Errorf("Run = %v %q, output %q", got.Code, got.Text, out.String())
			}
			if last := got.Steps[len(got.Steps)-1]; last.Signal != "SIGTERM" {
				t.Errorf("steps %+v", got.Steps)
			}
		})
	}
}

// silentServer accepts connections, reports them, and sends nothing.
func silentServer(t *testing.T) (addr string, connected <-chan struct{}) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	c := make(chan struct{}, 10)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			t.Cleanup(func() { conn.Close() })
			c <- struct{}{}
		}
	}()
	return l.Addr().String(), c
}

func TestStopEndsGit(t *testing.T) {
	t.Parallel()
	addr, connected := silentServer(t)
	w := newWorker(t, nil)
	task := tasks.Task{URL: "git://" + addr + "/r", Argv: []string{"echo", "ran"}}
	ctx, cancel := context.WithCancelCause(t.Context())
	outcomes := make(chan tasks.Outcome, 2)
	start := func(ctx context.Context, kill chan struct{}) {
		a := attempt(&task, &buffer{}, &buffer{})
		a.Kill = kill
		go func() { outcomes <- w.Run(ctx, a) }()
	}
	start(ctx, nil)
	<-connected
	// A second attempt waits for the fetch of the first, and is killed meanwhile.
	kill := make(chan struct{})
	waiting, stop := context.WithCancelCause(t.Context())
	start(waiting, kill)
	close(kill)
	stop(&tasks.StopError{Reason: tasks.StopKill})
	if got := <-outcomes; got.Code != tasks.Cancelled || got.Text != "stopped: kill" && got.Text != "stopped: kill before it started" {
		t.Errorf("the one that waits: %+v", got)
	}
	cancel(&tasks.StopError{Reason: tasks.StopCancel})
	if got := <-outcomes; got.Code != tasks.Cancelled || got.Text != "stopped: cancel" || got.Signal != "SIGTERM" {
		t.Errorf("the one that fetches: %+v", got)
	}
	if left, _ := filepath.Glob(w.cache + "/mirrors/*"); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestUpdateCleansUpAfterKilledFetch(t *testing.T) {
	t.Parallel()
	r := newRepo(t)
	w := newWorker(t, nil)
	if got := w.shell(r.url(), "", "cat f"); got.stdout != "two" {
		t.Fatalf("%+v", got)
	}
	mirrors, _ := filepath.Glob(w.cache + mirrorPattern)
	if len(mirrors) != 1 {
		t.Fatalf("mirrors %v", mirrors)
	}
	files := []string{"scagent-fetching", "packed-refs.lock", "refs/heads/main.lock", "objects/pack/tmp_pack_x"}
	for _, f := range files {
		if err := os.WriteFile(filepath.Join(mirrors[0], f), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.MkdirAll(mirrors[0]+".new/x", 0o700); err != nil {
		t.Fatal(err)
	}
	r.git("branch", "-D", "feature/x") // so that the fetch writes packed-refs
	r.commit("f", "four")
	if got := w.shell(r.url(), "", "cat f"); got.Code != tasks.OK || got.stdout != "four" {
		t.Errorf("%+v", got)
	}
	for _, f := range files {
		if _, err := os.Lstat(filepath.Join(mirrors[0], f)); err == nil {
			t.Errorf("%s is left", f)
		}
	}
}

// The mirrors belong to the user of the tasks, who can put a pipe there.
func TestPipeInMirrorDoesNotBlock(t *testing.T) {
	t.Parallel()
	r := newRepo(t)
	w := newWorker(t, nil)
	if got := w.shell(r.url(), "", "cat f"); got.stdout != "two" {
		t.Fatalf("%+v", got)
	}
	mirrors, _ := filepath.Glob(w.cache + mirrorPattern)
	if len(mirrors) != 1 {
		t.Fatalf("mirrors %v", mirrors)
	}
	pipe := mirrors[0] + "/scagent-fetching"
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	freed := time.AfterFunc(2*time.Minute, func() {
		t.Error("it waits for a reader of the pipe")
		if f, err := os.OpenFile(pipe, os.O_RDONLY|syscall.O_NONBLOCK, 0); err == nil {
			defer f.Close()
			time.Sleep(time.Second)
		}
	})
	defer freed.Stop()
	r.commit("f", "four")
	if got := w.shell(r.url(), "", "cat f"); got.Code != tasks.OK || got.stdout != "four" {
		t.Errorf("%+v", got)
	}
}

func TestRunsAsAnotherUser(t *testing.T) {
	t.Parallel()
	suite.Requires(t, suite.OtherUsers)
	r := newRepo(t)
	// Other users cannot pass through t.TempDir.
	dir, err := os.MkdirTemp("", "scagent-test-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	given := filepath.Join(dir, "given")
	if err := errors.Join(os.Chmod(dir, 0o755), os.Rename(r.dir, dir+"/repo"), os.Mkdir(given, 0o755)); err != nil {
		t.Fatal(err)
	}
	w := newWorker(t, func(c *git.Config) {
		c.Root, c.MirrorRoot, c.User = dir+"/work", dir+"/git", &process.User{UID: 65534, GID: 65534}
	})
	task := tasks.Task{URL: dir + "/repo", Shell: `id -u; ls -dn f . in .git/HEAD | awk '{print $3}' | sort -u; git status --porcelain; echo o >out; ls .. ../.. 2>&1 | grep -c ermission`,
		Inputs: []tasks.Input{{Name: "in", Mode: 0o600, Content: tasks.Content{Inline: []byte("i")}}}, Outputs: []string{"out"}}
	for range 2 {
		if got := w.run(t.Context(), task); got.Code != tasks.OK || got.stdout != "65534\n65534\n?? in\n1\n" || len(got.Outputs) != 1 {
			t.Errorf("%+v", got)
		}
	}
	task = tasks.Task{URL: dir + "/repo", Dir: given, Argv: []string{"id", "-u"}}
	if got := w.run(t.Context(), task); got.Code != tasks.BadInput || !strings.HasPrefix(got.Text, "can't create a directory for the repository in "+given+": ") {
		t.Errorf("a directory of root's: %+v", got)
	}
	if err := os.Chmod(given, 0o777); err != nil {
		t.Fatal(err)
	}
	if got := w.run(t.Context(), task); got.Code != tasks.OK || got.stdout != "65534\n" {
		t.Errorf("%+v", got)
	}
	if err := os.Chmod(dir+"/repo/.git", 0o700); err != nil {
		t.Fatal(err)
	}
	if got := w.shell(dir+"/repo", "", "cat f"); got.Code != tasks.BadInput {
		t.Errorf("a repository of root's: %+v", got)
	}
}

func ExampleURL() {
	for _, s := range []string{"strongloop/slc", "git@example.com:a/b", "--upload-pack=x"} {
		url, err := git.URL(s)
		fmt.Println(url, err)
	}
	// Output:
	// https://github.com/strongloop/slc <nil>
	// git@example.com:a/b <nil>
	//  repository "--upload-pack=x": can't start with -
}
