package invite

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func testCode() *Code {
	return &Code{Node: "chgsk6etf2bbyr24gh4f2efloz", Key: [keyBytes]byte{1, 2, 3}, Worker: true, Cluster: "Lab 2",
		Addrs: []string{"192.168.1.11:44201", "[fd00::1]:44201"}}
}

func TestCodeRoundTrip(t *testing.T) {
	want := testCode()
	got, err := Parse(" " + strings.ToUpper(want.Text()) + "\n")
	if err != nil || got.Text() != want.Text() || got.Node != want.Node || got.Key != want.Key || !got.Worker || got.Cluster != want.Cluster || len(got.Addrs) != 2 {
		t.Errorf("Parse(Text()) = %+v, %v; want %+v", got, err, want)
	}
}

func TestParseRejectsChangedAndCutCodes(t *testing.T) {
	text := testCode().Text()
	for i, c := range text {
		to := "x"
		if c == 'x' {
			to = "y"
		}
		if _, err := Parse(text[:i] + to + text[i+1:]); err == nil {
			t.Errorf("a code with another letter at %d was accepted", i)
		}
		if _, err := Parse(text[:i]); err == nil {
			t.Errorf("a code that is cut at %d was accepted", i)
		}
	}
}

// An agent without a secret must not read a file ".join" in its working directory.
func TestNoSecretHasNoSeeds(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile(seedsSuffix, []byte("10.0.0.1:44201\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if seeds := Seeds(nil, ""); len(seeds) != 0 {
		t.Errorf("seeds without a secret: %q, want none", seeds)
	}
}

func newList(i Invitation) (l *List, key []byte) {
	l = &List{}
	k := l.Add(i)
	return l, k[:]
}

func wantRejected(t *testing.T, l *List, guest string, key []byte, source, why string) {
	t.Helper()
	if _, err := l.Admit(guest, key, source); err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("%s from %s: %v; want an error with %q", guest, source, err, why)
	}
}

// The second host is rejected, but the first one may ask again, also after a restart of the inviting agent.
func TestInvitationAdmitsOneHost(t *testing.T) {
	l, key := newList(Invitation{Until: time.Now().Add(time.Minute), Uses: 1, Worker: true})
	for range 2 {
		if worker, err := l.Admit("n2", key, "10.0.0.2"); err != nil || !worker {
			t.Errorf("n2: worker %t, %v; want a worker", worker, err)
		}
		stored, _ := json.Marshal(l)
		l = &List{}
		if err := json.Unmarshal(stored, l); err != nil {
			t.Fatal(err)
		}
	}
	wantRejected(t, l, "n3", key, "10.0.0.3", "another host has used")
}

func TestInvitationExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, key := newList(Invitation{Until: time.Now().Add(time.Minute), Uses: 1})
		time.Sleep(time.Minute + time.Second)
		wantRejected(t, l, "n2", key, "10.0.0.2", "expired")
	})
}

// Guesses are limited for their source alone, and for a minute.
func TestWrongKeysAreLimitedBySource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, key := newList(Invitation{Until: time.Now().Add(time.Hour), Uses: 2})
		for range maxWrong {
			wantRejected(t, l, "guesser", nil, "10.0.0.3", "not known")
		}
		wantRejected(t, l, "n3", key, "10.0.0.3", "too many")
		if _, err := l.Admit("n2", key, "10.0.0.2"); err != nil {
			t.Errorf("another host beside the guesser: %v", err)
		}
		time.Sleep(time.Minute)
		if _, err := l.Admit("n3", key, "10.0.0.3"); err != nil {
			t.Errorf("the same source after a minute: %v", err)
		}
	})
}
