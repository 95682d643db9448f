package invite

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent/secret"
)

// inviter is a node with one invitation.
type inviter struct {
	List
	chain secret.Chain
	key   []byte
}

func newInviter(valid time.Duration, uses int) *inviter {
	n := &inviter{chain: secret.Chain{{Secret: secret.New()}}}
	c := &Code{Key: [keyBytes]byte{1, 2, 3}}
	n.Add(Invitation{Until: time.Now().Add(valid), Uses: uses}, c, n.chain)
	n.key = c.Key[:]
	return n
}

func (n *inviter) restart(t *testing.T) {
	t.Helper()
	stored, _ := json.Marshal(n.List)
	n.List = List{}
	if err := json.Unmarshal(stored, &n.List); err != nil {
		t.Fatal(err)
	}
}

// want sends a request, by default with the right key. why is a part of the expected error, or empty.
func (n *inviter) want(t *testing.T, r Request, why string) {
	t.Helper()
	if r.Key == nil {
		r.Key = n.key
	}

	got, err := n.Admit(r, n.chain)
	switch {
	case why == "" && (err != nil || !got.Equal(n.chain)):
		t.Errorf("Admit(%+v) = %v, %v; want the secret", r, got, err)
	case why != "" && (err == nil || !strings.Contains(err.Error(), why)):
		t.Errorf("Admit(%+v) = %v; want an error with %q", r, err, why)
	}
}

func TestOnlyTheSameGuestMayAskAgain(t *testing.T) {
	const used = "another host has already used"
	withKey := Request{GuestKey: "a", Name: "pi", Source: "10.0.0.2"}
	onlyName := Request{Name: "pi", Source: "10.0.0.2"}

	for name, c := range map[string]struct {
		first, second Request
		why           string
	}{
		"same key at another address": {withKey, Request{GuestKey: "a", Name: "pi", Source: "10.0.0.3"}, ""},
		"namesake behind one router":  {withKey, Request{GuestKey: "b", Name: "pi", Source: "10.0.0.2"}, used},
		"hash of the key":             {withKey, Request{GuestKey: hashGuestKey("a"), Source: "10.0.0.2"}, used},
		"no guest key":                {onlyName, onlyName, used},
	} {
		t.Run(name, func(t *testing.T) {
			n := newInviter(time.Hour, 1)
			n.want(t, c.first, "")
			n.restart(t)
			n.want(t, c.second, c.why)
		})
	}
}

func TestGuestKeyLastsForOneInvitation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret.guest")
	keyFor := func(c *Code) string {
		key, err := c.guestKey(path)
		if err != nil {
			t.Fatal(err)
		}
		return key
	}

	first := keyFor(testCode())
	if again := keyFor(testCode()); again != first {
		t.Errorf("the second attempt has the key %q, want %q", again, first)
	}
	if keyFor(&Code{}) == first {
		t.Error("another invitation has the same key")
	}
}

func TestInvitationExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newInviter(time.Minute, 1)
		time.Sleep(time.Minute + time.Second)
		n.want(t, Request{}, "expired")
	})
}

func TestInvitationLastsAsLongAsItsSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newInviter(3*secret.Grace, 9)
		n.chain, _ = n.chain.Rotate(time.Now(), secret.Grace)
		n.want(t, Request{GuestKey: "a"}, "")

		time.Sleep(secret.Grace)
		n.want(t, Request{GuestKey: "a"}, "was replaced")
	})
}

func TestWholeSecretIsNotReplacedByToken(t *testing.T) {
	n := newInviter(time.Hour, 1)
	n.chain = n.chain.Tokens()
	n.want(t, Request{}, "only a worker token")
}

// Guesses are limited for their source alone, and for a minute.
func TestWrongKeysAreLimitedBySource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newInviter(time.Hour, 2)
		for range maxWrong {
			n.want(t, Request{Key: []byte("guess"), Source: "10.0.0.3"}, "is unknown")
		}
		n.want(t, Request{Source: "10.0.0.3"}, "too many")
		n.want(t, Request{Source: "10.0.0.2"}, "")

		time.Sleep(time.Minute)
		n.want(t, Request{Source: "10.0.0.3"}, "")
	})
}
