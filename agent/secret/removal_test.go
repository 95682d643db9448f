package secret

import (
	"slices"
	"testing"
	"time"
)

func TestRemovalNeedsSignatureOfWholeSecret(t *testing.T) {
	old := Chain{{Secret: New()}}
	r, next, err := old.Remove("maker", []string{"laptop"}, []Heir{{Node: "nas"}})
	if err != nil {
		t.Fatal(err)
	}
	if !r.SignedBy(old) || !r.SignedBy(old.Tokens()) || !r.Introduces(next) || !r.Introduces(next.Token()) {
		t.Error("the removal is not valid for the old secret and the new one, or for their tokens")
	}
	if r.SignedBy(Chain{{Secret: next}}) || r.Introduces(New()) {
		t.Error("the removal is valid for other secrets")
	}

	changed := *r
	changed.Heirs = append(slices.Clone(r.Heirs), Heir{Node: "laptop"})
	if changed.SignedBy(old) {
		t.Error("the signature is valid after an heir was added")
	}
	if _, _, err := old.Tokens().Remove("worker", nil, nil); err == nil {
		t.Error("a worker token has made a removal")
	}
}

func TestRemovalsOfOneSecretVerifyEachOther(t *testing.T) {
	remove := func(c Chain) *Removal {
		r, _, err := c.Remove("maker", []string{"laptop"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	old := Chain{{Secret: New()}}
	own := remove(old)

	rival := remove(old)
	if !rival.SignedByBaseOf(own) {
		t.Error("a removal of the same secret is rejected")
	}

	rival.Removed = []string{"nas"}
	if rival.SignedByBaseOf(own) {
		t.Error("a changed removal is accepted")
	}

	if remove(Chain{{Secret: New()}}).SignedByBaseOf(own) {
		t.Error("a removal of another secret is accepted")
	}
}

func TestShareFollowsListAndClaims(t *testing.T) {
	now := time.Now()
	current := Chain{{Secret: New()}}
	expired := Chain{{Secret: New(), Until: now.Add(-time.Second)}}
	r, next, err := slices.Concat(current, expired).Remove("maker", []string{"laptop"}, []Heir{{Node: "nas"}, {Node: "pi", TokenOnly: true}})
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name, node string
		claims     Claims
		want       *Secret
	}{
		{"heir with the secret", "nas", current.Claims("nas"), next},
		{"heir with a token", "nas", current.Tokens().Claims("nas"), next.Token()},
		{"worker that has obtained the old secret", "pi", current.Claims("pi"), next.Token()},
		{"removed host", "laptop", current.Claims("laptop"), nil},
		{"claims of another node", "nas", current.Claims("pi"), nil},
		{"expired secret", "nas", expired.Claims("nas"), nil},
		{"no claims", "nas", nil, nil},
	} {
		got := r.Share(next, c.node, c.claims, now)
		if (got == nil) != (c.want == nil) || got != nil && !got.Equal(c.want) {
			t.Errorf("%s: Share = %v, want %v", c.name, got, c.want)
		}
	}
}
