//go:build unix

package home

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// claimFor claims a home for an agent whose state directory is not given, and returns the number of
// that directory.
func claimFor(t *testing.T, e *Env, cluster, name string) (*Home, string) {
	t.Helper()
	h := claim(t, Options{Env: e, Owner: &Owner{Cluster: cluster, Name: name}})
	return h, filepath.Base(h.StateDir)
}

func TestClaimReturnsPreviousState(t *testing.T) {
	e := testEnv(t)
	prod, _ := claimFor(t, e, "prod", "")
	test, _ := claimFor(t, e, "test", "")
	named, _ := claimFor(t, e, "test", "second")
	for _, h := range []*Home{prod, test, named} {
		h.Release()
	}
	for _, want := range []struct{ cluster, name, dir string }{{"test", "second", "3"}, {"test", "", "2"}, {"prod", "", "1"}} {
		h, dir := claimFor(t, e, want.cluster, want.name)
		if dir != want.dir || filepath.Base(h.Socket) != want.dir+".sock" {
			t.Errorf("agent %q of %s got state %s and %s, want %s for both", want.name, want.cluster, dir, h.Socket, want.dir)
		}
	}
}

// Hosts with one home directory have agents of the same cluster and name.
func TestClaimPrefersNearestState(t *testing.T) {
	e := testEnv(t)
	var all []*Home
	for range 4 {
		h, _ := claimFor(t, e, "prod", "")
		all = append(all, h)
	}
	for _, h := range all {
		h.Release()
	}
	near := map[string]int{"1": 3, "2": 1, "3": 0, "4": 1}
	for _, want := range []string{"3", "2", "4", "1"} {
		h := claim(t, Options{Env: e, Owner: &Owner{Cluster: "prod"}, Distance: func(dir string) int { return near[filepath.Base(dir)] }})
		if got := filepath.Base(h.StateDir); got != want {
			t.Errorf("got state %s, want %s", got, want)
		}
	}
}

// An agent whose state directory was given has taken the number.
func TestClaimReturnsPreviousStateUnderAnotherNumber(t *testing.T) {
	e := testEnv(t)
	mine, _ := claimFor(t, e, "prod", "")
	mine.Release()
	claim(t, Options{Env: e, StateDir: t.TempDir(), Owner: &Owner{Cluster: "other"}})
	h, dir := claimFor(t, e, "prod", "")
	if dir != "1" || h.N != 2 || h.Where() != h.Socket {
		t.Errorf("got state %s under number %d at %s, want state 1 and number 2", dir, h.N, h.Where())
	}
}

func TestClaimMarksStateOfEarlierVersion(t *testing.T) {
	e := testEnv(t)
	old := claim(t, Options{Env: e})
	old.Release()
	h, dir := claimFor(t, e, "prod", "n1")
	if o, ok := ReadOwner(h.StateDir); dir != "1" || !ok || o != (Owner{Cluster: "prod", Name: "n1"}) {
		t.Errorf("got state %s, which is now that of %+v, %v; want 1, and the agent's", dir, o, ok)
	}
}

func TestClaimSkipsQueueOfAnotherCluster(t *testing.T) {
	e := testEnv(t)
	prod, _ := claimFor(t, e, "prod", "")
	prod.Release()
	for _, c := range []struct {
		name   string
		queued func(string) (int, error)
		dir    string
	}{
		{"queued tasks", func(string) (int, error) { return 2, nil }, "2"},
		{"unreadable queue", func(string) (int, error) { return 0, errors.New("damaged") }, "2"},
		{"empty queue", func(string) (int, error) { return 0, nil }, "1"},
	} {
		o := Options{Env: e, Owner: &Owner{Cluster: "test"}, Queued: c.queued}
		h := claim(t, o)
		if got := filepath.Base(h.StateDir); got != c.dir || h.Moved != (c.dir == "1") || len(h.Passed) == 1 != (c.dir == "2") {
			t.Errorf("%s: got state %s, moved %t, passed over %v, want %s", c.name, got, h.Moved, h.Passed, c.dir)
		}
		h.Release()
		os.RemoveAll(filepath.Join(filepath.Dir(h.StateDir), "2"))
	}
	prod, _ = claimFor(t, e, "prod", "")
	prod.Release()
	_, err := Claim(Options{Env: e, StateDir: prod.StateDir, Owner: &Owner{Cluster: "test"}, Queued: func(string) (int, error) { return 2, nil }})
	if err == nil || !strings.Contains(err.Error(), "-cluster prod") || !strings.Contains(err.Error(), "2") {
		t.Errorf("a directory that is given by name: %v; want how many tasks of which cluster wait", err)
	}
	if o, _ := ReadOwner(prod.StateDir); o.Cluster != "prod" {
		t.Errorf("the directory that was refused is now that of %+v", o)
	}
}

func TestClaimAcceptsOwnerFileOfNewerVersion(t *testing.T) {
	for _, c := range []struct {
		text string
		kept bool // it is read, and not overwritten
	}{
		{`{"version":2,"cluster":"prod","name":"","more":{"x":[1]}}`, true},
		{`{"version":2,"cluster":["prod"]}`, false},
		{`{"version":3}`, false},
		{`[3]`, false},
		{"\x00binary", false},
		{"", false},
	} {
		e := testEnv(t)
		h, _ := claimFor(t, e, "prod", "")
		h.Release()
		path := h.Path(ownerName)
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, dir := claimFor(t, e, "prod", "")
		b, err := os.ReadFile(path)
		if dir != "1" || err != nil || (string(b) == c.text) != c.kept {
			t.Errorf("with %q the agent got state %s, and the file is %q, %v", c.text, dir, b, err)
		}
	}
}
