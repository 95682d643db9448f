package home

import (
	"errors"
	"os"
	"strings"
	"testing"
)

// serving returns an agent with a node id that listens and has announced itself.
func serving(t *testing.T, e *Env, id string) *Home {
	t.Helper()
	h := claim(t, Options{Env: e})
	listener(t, h)
	if err := h.Announce(Announcement{ID: id}); err != nil {
		t.Fatal(err)
	}
	return h
}

func foundDialer(t *testing.T, e *Env) *Dialer {
	t.Helper()
	a, err := e.Find()
	if err != nil {
		t.Fatal(err)
	}
	return e.Dialer(a)
}

func wantDial(t *testing.T, d *Dialer, want *Home) {
	t.Helper()
	c, err := d.Dial(t.Context())
	if err != nil {
		t.Fatalf("Dial = %v, want a connection to %s", err, want.Socket)
	}
	defer c.Close()

	if got := c.RemoteAddr().String(); got != want.Socket+bindSuffix {
		t.Fatalf("Dial reaches %s, want %s", got, want.Socket)
	}
}

func TestFindSkipsStartingAgentOfOtherNamespace(t *testing.T) {
	e := testEnv(t) // in the real namespace of this process
	starting := claim(t, Options{Env: e})
	listener(t, starting)

	if got, err := e.Find(); err != nil || got.Socket != starting.Socket {
		t.Errorf("Find in the same namespace = %+v, %v; want the starting agent", got, err)
	}
	if got, err := in(e, 8).Find(); err == nil || !strings.Contains(err.Error(), "still starting") {
		t.Errorf("Find in another namespace = %+v, %v; want an error that names the starting agent", got, err)
	}

	own := serving(t, in(e, 8), "own")
	if got, err := in(e, 8).Find(); err != nil || got.Socket != own.Socket {
		t.Errorf("Find in another namespace = %+v, %v; want its own agent", got, err)
	}
}

func TestDialRejectsOtherNamespaceAndFollowsRestart(t *testing.T) {
	e := testEnv(t)
	own := serving(t, in(e, 8), "own")
	serving(t, in(e, 8), "neighbour")
	d := foundDialer(t, in(e, 8))
	wantDial(t, d, own)

	own.Release()
	stranger := claim(t, Options{Env: e})
	listener(t, stranger)
	if _, err := d.Dial(t.Context()); !errors.Is(err, errOtherNetNS) {
		t.Errorf("Dial while another agent starts under the number = %v, want %v", err, errOtherNetNS)
	}

	announce(t, stranger)
	if _, err := d.Dial(t.Context()); !errors.Is(err, errOtherNetNS) {
		t.Errorf("Dial after that agent has started = %v, want %v", err, errOtherNetNS)
	}

	wantDial(t, d, serving(t, in(e, 8), "own"))
}

func TestDialReachesOwnAgentAfterStaleAnnouncement(t *testing.T) {
	e := testEnv(t)
	stranger := claim(t, Options{Env: in(e, 7)})
	own := serving(t, in(e, 8), "own")

	// For a moment, an agent holds its number and has not removed the files of a dead one.
	if err := os.WriteFile(stranger.announcement(), []byte(`{"netns":8,"id":"dead"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	d := foundDialer(t, in(e, 8))

	listener(t, stranger)
	announce(t, stranger)
	wantDial(t, d, own)
}
