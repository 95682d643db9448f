package invite

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/scagent/scagent/agent/secret"
)

// HasUsed reports whether this host has got its secret through t.
func (g *Guest) HasUsed(t Typed) bool {
	c := g.Recall(t)
	return c != nil && g.usedKey(c) != ""
}

// usedKey returns the guest key with which this host has redeemed c, or "" if it hasn't.
func (g *Guest) usedKey(c *Code) string {
	guest, _ := os.ReadFile(g.File + guestSuffix) // missing if there was no earlier attempt
	id, guestKey, _ := strings.Cut(strings.TrimSpace(string(guest)), " ")

	_, noSeeds := os.Lstat(g.File + seedsSuffix) // a failed attempt removes this file
	if id != c.ID() || noSeeds != nil {
		return ""
	}
	return guestKey
}

// joinAgain handles a Join on a host whose secret isn't replaceable. It changes nothing, and succeeds
// only if this invitation wrote the file and the inviting node still accepts its secret.
func (g *Guest) joinAgain(ctx context.Context, c *Code) (pool string, err error) {
	file := g.File
	exists := AlreadyShared(file)

	guestKey := g.usedKey(c)
	if guestKey == "" {
		return "", exists
	}

	stored, err := secret.Load(file)
	if err != nil {
		return "", exists
	}

	// The same guest key does not count as a further use.
	chain, pool, err := g.redeem(ctx, c, guestKey)
	if err != nil {
		return "", fmt.Errorf("this host already joined with this invitation (its secret is in %s), but the inviting host didn't confirm it: %w", file, err)
	}
	if !chain.Has(stored.Current()) || !c.Grants(stored.Current()) {
		return "", exists
	}
	return pool, nil
}
