//go:build unix

package git_test

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/runner/git"
)

// submodule adds one repository to another.
func (r *repo) submodule(url, path string) {
	r.git("-c", "protocol.file.allow=always", "submodule", "--quiet", "add", "--", url, path)
	r.commit("with-"+filepath.Base(path), "x")
}

func TestSubmodulesAreCheckedOut(t *testing.T) {
	t.Parallel()
	inner, a, b, r := newRepo(t), newRepo(t), newRepo(t), newRepo(t)
	a.submodule(inner.url(), "deep/inner")
	r.submodule(a.url(), "lib/a")
	r.submodule(b.url(), "b c")
	// A relative URL, as for repositories in the same directory.
	rel, err := filepath.Rel(r.dir, b.dir)
	if err != nil {
		t.Fatal(err)
	}
	r.git("config", "-f", ".gitmodules", "submodule.b c.url", rel)
	r.commit("relative", "x")
	r.git("tag", "für-später#1")
	r.commit("f", "later")
	w := newWorker(t, nil)
	got := w.shell(r.url(), "für-später#1", "cat f lib/a/f 'b c/f' lib/a/deep/inner/f; git submodule status --recursive | cut -c1 | tr -d '\\n'; git status --porcelain")
	if got.Code != tasks.OK || got.stdout != "twotwotwotwo   " || got.stderr != "" {
		t.Errorf("%v %q: %q %q", got.Code, got.Text, got.stdout, got.stderr)
	}
}

func TestPolicyAppliesToSubmodules(t *testing.T) {
	t.Parallel()
	var asked atomic.Int32
	web := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked.Add(1) }))
	defer web.Close()
	r := newRepo(t)
	r.submodule(newRepo(t).url(), "sub")
	r.git("config", "-f", ".gitmodules", "submodule.sub.url", web.URL+"/x.git")
	r.commit("elsewhere", "x")
	w := newWorker(t, func(cfg *git.Config) { cfg.Hosts = []string{"github.com"} })
	got := w.shell(r.url(), "", "true")
	if got.Code != tasks.Refused || !strings.Contains(got.Text, `submodule "sub": git_host_not_allowed`) || !strings.HasSuffix(got.Text, "; hint: skip submodules with -no-submodules") || asked.Load() != 0 {
		t.Errorf("%v %q, %d requests", got.Code, got.Text, asked.Load())
	}
	if got := w.run(t.Context(), tasks.Task{Kind: tasks.Git, URL: r.url(), Shell: "ls sub", NoSubmodules: true}); got.Code != tasks.OK || got.stdout != "" {
		t.Errorf("without submodules: %+v", got)
	}
}

// oldGit returns a git that behaves as one before 2.29.
func oldGit(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "git")
	err := os.WriteFile(path, []byte(`#!/bin/sh
unset GIT_CONFIG_GLOBAL GIT_CONFIG_SYSTEM GIT_CONFIG_COUNT
for a; do
  [ "$a" = --no-write-fetch-head ] && { echo "error: unknown option \`+"`"+`no-write-fetch-head'" >&2; exit 129; }
done
exec git "$@"
`), 0o755)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func TestOldGitWorks(t *testing.T) {
	t.Parallel()
	r := newRepo(t)
	var asked atomic.Int32
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked.Add(1) }))
	defer elsewhere.Close()
	redirect := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		http.Redirect(w, q, elsewhere.URL+q.URL.RequestURI(), http.StatusMovedPermanently)
	}))
	defer redirect.Close()
	w := newWorker(t, func(cfg *git.Config) { cfg.Git = oldGit(t) })
	for range 2 {
		if got := w.shell(r.url(), "main", "cat f"); got.Code != tasks.OK || got.stdout != "two" {
			t.Errorf("%v %q", got.Code, got.Text)
		}
		r.git("commit", "-q", "--allow-empty", "-m", "x")
	}
	// The runner's git must not read a configuration among the inputs.
	evil := tasks.Input{Name: ".gitconfig", Content: tasks.Content{Inline: []byte("[http]\n\tfollowRedirects = true\n")}}
	got := w.run(t.Context(), tasks.Task{Kind: tasks.Git, URL: redirect.URL + "/project.git", Shell: "true", Dir: t.TempDir(), Inputs: []tasks.Input{evil}})
	if got.Code != tasks.BadInput || !strings.Contains(got.Text, "redirects to another URL") || asked.Load() != 0 {
		t.Errorf("a redirect: %v %q, %d requests elsewhere", got.Code, got.Text, asked.Load())
	}
}

func TestGitUsesOnlyConfiguredCredentials(t *testing.T) {
	var user atomic.Value
	web := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if name, _, ok := q.BasicAuth(); ok {
			user.Store(name)
			http.NotFound(w, q)
			return
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="x"`)
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer web.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("GIT_SSL_CAINFO", ca)
	for _, helper := range []string{"", "!f() { echo username=builder; echo password=x; }; f"} {
		w := newWorker(t, func(cfg *git.Config) { cfg.Credentials = helper })
		got := w.shell(web.URL+"/project.git", "", "true")
		if name, _ := user.Load().(string); got.Code != tasks.BadInput || (name == "builder") != (helper != "") {
			t.Errorf("with the helper %q: %v %q, the server saw the user %q", helper, got.Code, got.Text, name)
		}
	}
}
