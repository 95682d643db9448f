//go:build unix

package home

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The agent of a service with its own user is found like one of root: by root, by its own user, and
// by users that may open its socket.
func TestFindReturnsAgentOfService(t *testing.T) {
	e := testEnv(t)
	rootEnv(t, e)
	dir := e.systemDir()
	mkdir(t, filepath.Dir(dir), 0o755)
	mkdir(t, dir, 0o755)
	if err := os.Chown(dir, 998, 998); err != nil {
		t.Fatal(err)
	}
	state := e.Root + "/var/lib/scagent"
	mkdir(t, state, 0o700)
	service := *e
	service.UID = 998
	service.Getenv = func(k string) string { return map[string]string{"STATE_DIRECTORY": state}[k] }
	h := up(t, &service)
	if h.Socket != dir+"/1.sock" || h.StateDir != state+"/1" {
		t.Errorf("the service has the socket %s and the state %s", h.Socket, h.StateDir)
	}
	root := *e
	root.UID = 0
	for name, who := range map[string]*Env{"root": &root, "its user": &service, "a user who may open it": e} {
		if a, err := who.Find(); err != nil || a.Socket != h.Socket {
			t.Errorf("%s finds %+v, %v", name, a, err)
		}
	}
	e.MayOpen = func(string) error { return fs.ErrPermission }
	if _, err := e.Find(); !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), "-api-group") {
		t.Errorf("another user is told %v", err)
	}
	// Root does not put its socket into a directory of another user.
	if own := up(t, &root); filepath.Dir(own.Socket) != dir+"-root" {
		t.Errorf("an agent of root has the socket %s", own.Socket)
	}
}

func TestServiceKeepsEarlierState(t *testing.T) {
	e := testEnv(t)
	old := e.StateBase()
	getenv := e.Getenv
	e.Getenv = func(k string) string {
		if k == "STATE_DIRECTORY" {
			return "/var/lib/scagent:/var/lib/other"
		}
		return getenv(k)
	}
	if got := e.StateBase(); got != "/var/lib/scagent" {
		t.Errorf("a new service has its state in %s", got)
	}
	mkdir(t, old, 0o700)
	if got := e.StateBase(); got != old {
		t.Errorf("a service with state in %s has it in %s now", old, got)
	}
}
