package install

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/scagent/scagent/agent/invite"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/tasks"
)

// poolSecret is the secret that install puts on the hosts.
type poolSecret struct {
	file      string
	chain     secret.Chain // nil in a dry run
	isUnasked bool         // see secret.IsUnasked
	isForced  bool         // -secret-file named it, so it may move a host out of another pool

	// share must succeed before the secret is sent to another host. It isn't called earlier, so that
	// this host can still join a pool after an installation that has failed everywhere.
	share func() error
}

// loadSecret reads the secret in file.
func loadSecret(file string, isForced bool) (*poolSecret, error) {
	chain, err := secret.Load(file)
	if err != nil {
		return nil, err
	}

	share := func() error {
		shared, err := secret.MarkShared(file)
		if err == nil && !shared.Has(chain.Current()) {
			return errors.New("this host's secret was replaced during the installation; hint: run the command again")
		}
		return err
	}
	return &poolSecret{file: file, chain: chain, isUnasked: secret.IsUnasked(file), isForced: isForced, share: sync.OnceValue(share)}, nil
}

// hostSecret describes the secret file of a host, without revealing its secrets.
type hostSecret struct {
	file          string // absolute, or relative to the home directory
	exists        bool
	isReplaceable bool
	isToken       bool
	hasKeepers    bool     // an agent of the host knows keepers
	sums          []string // sumOf each secret in the file, the current one first
}

// isShared reports whether other hosts may have the secret.
func (h *hostSecret) isShared() bool { return h.exists && !h.isReplaceable }

// isNow reports whether the host's current secret is s, or the token of s.
func (h *hostSecret) isNow(s *secret.Secret) bool { return h.index(s) == 0 }

// index returns the position of s or its token in the host's file, or -1.
func (h *hostSecret) index(s *secret.Secret) int {
	return slices.IndexFunc(h.sums, func(sum string) bool { return sum == sumOf(s) || sum == sumOf(s.Token()) })
}

// sumOf returns the sum that lookScript prints for s.
func sumOf(s *secret.Secret) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(s.Text()))) }

// secretChange is what happens to the secret file of a host. The zero value leaves it alone.
type secretChange struct {
	text string // the new contents
	note string // why the host keeps its secret, if the user wouldn't expect that

	// isNewPool says that the host didn't share this secret or a predecessor. Only then do the
	// fields below apply, so an upgrade never changes the user that runs the tasks.
	isNewPool bool
	isUnasked bool
	isForced  bool // the old secret is replaced even if other hosts have it
	keepsOld  bool // the old secret is saved with secret.OldSuffix
}

// errOtherPool is the error for a host that install would move out of its pool.
var errOtherPool = errors.New("it belongs to another pool, so nothing was changed" +
	"; hint: to move it into this pool, add -secret-file with this pool's secret" +
	"; hint: to upgrade it and leave it in its pool, add -no-secret")

// changeFor decides what happens to the secret of a host.
func (s *poolSecret) changeFor(h hostSecret) (secretChange, error) {
	ours := s.chain.Current()
	hasOursOrOlder := slices.ContainsFunc(s.chain, func(e secret.Entry) bool { return h.isNow(e.Secret) })
	isRelated := slices.ContainsFunc(s.chain, func(e secret.Entry) bool { return h.index(e.Secret) >= 0 })
	changesKind := s.isForced && h.isToken == ours.Full()

	switch {
	case h.isReplaceable && h.hasKeepers && !isRelated:
		return secretChange{}, invite.ErrKeeper
	case !h.isShared(), !isRelated && s.isForced:
		change := s.asNewPool(string(s.chain.Text()))
		change.keepsOld = h.exists && !h.isNow(ours)
		return change, nil
	case changesKind, s.isForced && hasOursOrOlder:
		return secretChange{text: string(s.chain.Text())}, nil
	case h.isNow(ours):
		return secretChange{}, nil
	case hasOursOrOlder && h.isToken:
		return secretChange{text: string(s.chain.Tokens().Text())}, nil
	case hasOursOrOlder:
		return secretChange{text: string(s.chain.Text())}, nil
	case isRelated:
		return secretChange{note: "it keeps its secret, which is newer than this host's"}, nil
	case !ours.Full() && !h.isToken: // the sum of a full secret can't be derived from a token
		return secretChange{note: "it keeps its secret, because this host has only a worker token"}, nil
	}
	return secretChange{}, errOtherPool
}

// asNewPool returns the change that brings a host into the pool by writing text to its secret file.
func (s *poolSecret) asNewPool(text string) secretChange {
	return secretChange{text: text, isNewPool: true, isUnasked: s.isUnasked, isForced: s.isForced}
}

// steps returns the commands of a plan's script that make the change to file.
func (c *secretChange) steps(file string) string {
	if c.text == "" {
		return ""
	}

	quoted := tasks.QuoteWord(file)
	mark := tasks.QuoteWord(file + secret.UnaskedSuffix)

	steps := fmt.Sprintf("stage %s <<'END'\n%sEND\n", quoted, c.text)
	if c.isNewPool && !c.isForced {
		steps += "check_replaceable " + quoted + "\n"
	}
	if c.keepsOld {
		steps += fmt.Sprintf("keep_old %s %s\n", quoted, tasks.QuoteWord(file+secret.OldSuffix))
	}

	// In this order, a failure never leaves an unasked secret without its mark.
	if c.isNewPool && c.isUnasked {
		steps += fmt.Sprintf("(umask 077; cat >%s) <<'END'\n%sEND\n", mark, secret.UnaskedText)
	}
	steps += fmt.Sprintf("put %s 600 secret\n", quoted)
	if c.isNewPool && !c.isUnasked {
		steps += "rm -f " + mark + "\n"
	}
	return steps
}
