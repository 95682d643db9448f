package invite

import (
	"fmt"
	"os"
	"strings"

	"github.com/scagent/scagent/agent/secret"
)

// joinAgain handles a Join on a host that already has a secret file. It changes nothing, and
// succeeds only if this invitation wrote the file and the inviting node still accepts its secret.
func (c *Code) joinAgain(name, file string, dial Dial) (pool string, err error) {
	exists := fmt.Errorf("this host already has a secret in %s; hint: if you no longer need it, move the file away and try again", file)

	guest, _ := os.ReadFile(file + guestSuffix) // missing if there was no earlier attempt
	id, guestKey, _ := strings.Cut(strings.TrimSpace(string(guest)), " ")
	_, noSeeds := os.Lstat(file + seedsSuffix) // a failed attempt removes this file
	if id != c.ID() || guestKey == "" || noSeeds != nil {
		return "", exists
	}

	stored, err := secret.Load(file)
	if err != nil {
		return "", exists
	}

	// The same guest key does not count as a further use.
	chain, pool, err := c.redeem(name, guestKey, dial)
	if err != nil {
		return "", fmt.Errorf("this host already joined with this invitation (its secret is in %s), but the inviting host didn't confirm it: %w", file, err)
	}
	if !chain.Has(stored.Current()) || !c.Grants(stored.Current()) {
		return "", exists
	}
	return pool, nil
}
