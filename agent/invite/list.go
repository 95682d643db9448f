package invite

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/secret"
)

const (
	idBytes = 4

	maxWrong = 10             // wrong keys of one source in a minute
	keepFor  = 24 * time.Hour // time after which an expired invitation is forgotten

	unknownSecret = "unknown" // an Invitation.Secret that no chain has
)

// Invitation is the inviting node's record of an invitation. It contains only a hash of the key.
type Invitation struct {
	Hash   [sha256.Size]byte `json:"hash"` // SHA-256 of the key
	Until  time.Time         `json:"until"`
	Uses   int               `json:"uses"`
	Guests []string          `json:"guests"`          // identifies each host that has used it, see Request.guest
	Hosts  []string          `json:"hosts,omitempty"` // names and addresses of these hosts, for display
	Worker bool              `json:"worker"`          // invited hosts get a worker token

	// Secret is the public id of the secret that was current when the invitation was made. The
	// invitation ends when the node no longer accepts that secret. The field is empty if the node
	// had no secret, or if the stored invitation lacks it (see List.Bind).
	Secret    string `json:"secret,omitempty"`
	Withdrawn bool   `json:"withdrawn,omitempty"`

	// Envelope contains the invitation's Code, sealed with its short code. It is nil if it has none.
	Envelope []byte `json:"envelope,omitempty"`
}

// ID returns the id by which users refer to the invitation. It doesn't reveal the key.
func (i *Invitation) ID() string { return hex.EncodeToString(i.Hash[:idBytes]) }

// End returns the time when the invitation expires, or when the secret that it was made under
// expires, whichever is earlier. chain is the node's secrets. End returns the zero time if chain no
// longer contains that secret.
func (i *Invitation) End(chain secret.Chain) time.Time {
	if i.Secret == "" {
		return i.Until
	}

	n := slices.IndexFunc(chain, func(e secret.Entry) bool { return e.Secret.Cluster() == i.Secret })
	switch {
	case n < 0:
		return time.Time{}
	case n > 0 && chain[n].Until.Before(i.Until):
		return chain[n].Until
	}
	return i.Until
}

// check returns the reason why the invitation has ended, or nil if it is open.
func (i *Invitation) check(chain secret.Chain) error {
	now := time.Now()
	switch {
	case i.Withdrawn:
		return errors.New(`the invitation was withdrawn; hint: run "scagent invite" again on the inviting host`)
	case !now.Before(i.Until):
		return fmt.Errorf(`the invitation expired at %s; hint: run "scagent invite" again on the inviting host`, i.Until.Format(time.DateTime))
	case !now.Before(i.End(chain)):
		return errors.New(`the invitation is no longer valid, because the pool's secret was replaced; hint: run "scagent invite" again on the inviting host`)
	}
	return nil
}

// List contains the invitations that a node has made. The caller must serialize calls, and save the
// List after each change. Methods with a chain parameter expect the node's secrets.
type List struct {
	Invitations []Invitation `json:"invitations,omitempty"`

	wrong  map[string]int // number of wrong keys from each source in the current minute
	minute time.Time
}

// Add adds the invitation with the key of c to the list, and ties it to the current secret.
func (l *List) Add(i Invitation, c *Code, chain secret.Chain) {
	i.Hash = sha256.Sum256(c.Key[:])
	i.Secret = chain.Current().Cluster()

	l.Invitations = slices.DeleteFunc(l.Invitations, func(i Invitation) bool { return time.Since(i.Until) > keepFor })
	l.Invitations = append(l.Invitations, i)
}

// Envelopes returns the envelopes of the invitations that a further host can use, newest first.
func (l *List) Envelopes(chain secret.Chain) [][]byte {
	envelopes := [][]byte{}
	for _, i := range slices.Backward(l.Open(chain)) {
		if i.Envelope != nil && len(i.Guests) < i.Uses {
			envelopes = append(envelopes, i.Envelope)
		}
	}
	return envelopes
}

// Bind ties the invitations that have no Secret to the oldest secret in chain. It picks the oldest
// because they may have been made before any of the replacements. If chain is nil, these
// invitations end. Bind reports whether it changed any invitation.
func (l *List) Bind(chain secret.Chain) (changed bool) {
	oldest := unknownSecret
	if chain != nil {
		oldest = chain[len(chain)-1].Secret.Cluster()
	}

	for n := range l.Invitations {
		if i := &l.Invitations[n]; i.Secret == "" {
			i.Secret = oldest
			changed = true
		}
	}
	return changed
}

// Open returns the invitations that have not ended. These include invitations that are used up,
// because a host that has used one may ask again.
func (l *List) Open(chain secret.Chain) []Invitation {
	return slices.DeleteFunc(slices.Clone(l.Invitations), func(i Invitation) bool { return i.check(chain) != nil })
}

// Withdraw ends the open invitation with the given id, and returns its state before the change. ok
// is false if no open invitation has that id.
func (l *List) Withdraw(id string, chain secret.Chain) (was Invitation, ok bool) {
	n := slices.IndexFunc(l.Invitations, func(i Invitation) bool { return i.ID() == id && i.check(chain) == nil })
	if n < 0 {
		return Invitation{}, false
	}

	i := &l.Invitations[n]
	was = *i
	i.Withdrawn = true
	i.Until = time.Now() // it is forgotten keepFor after this
	return was, true
}

// Check returns the invitation whose key is in r, or the reason why Admit would refuse r.
func (l *List) Check(r Request, chain secret.Chain) (*Invitation, error) {
	i, err := l.find(r)
	if err != nil {
		return nil, err
	}
	if err := i.check(chain); err != nil {
		return nil, err
	}

	switch {
	case !i.Worker && !chain.Current().Full():
		return nil, errors.New("the invitation is for the full secret, but the inviting host now has only a worker token; hint: invite from another host")
	case !i.hasAdmitted(r) && len(i.Guests) >= i.Uses:
		return nil, errors.New(`another host has already used the invitation; hint: run "scagent invite" again on the inviting host, with -uses N for several hosts`)
	}
	return i, nil
}

func (i *Invitation) hasAdmitted(r Request) bool {
	return r.guest() != "" && slices.Contains(i.Guests, r.guest())
}

// Admit redeems the invitation whose key is in r, and returns the secrets to send to the invited
// host. A host that was already admitted may ask again, which doesn't count as another use.
func (l *List) Admit(r Request, chain secret.Chain) (secret.Chain, error) {
	i, err := l.Check(r, chain)
	if err != nil {
		return nil, err
	}

	if !i.hasAdmitted(r) {
		i.Guests = append(i.Guests, r.guest())
		i.Hosts = append(i.Hosts, fmt.Sprintf("%.64s (%s)", r.Name, r.Source))
	}

	if i.Worker {
		return chain.Tokens(), nil
	}
	return chain, nil
}

// find returns the invitation whose key is in r. It refuses a source address that has sent maxWrong
// wrong keys in the current minute.
func (l *List) find(r Request) (*Invitation, error) {
	if time.Since(l.minute) >= time.Minute {
		l.minute = time.Now()
		l.wrong = map[string]int{}
	}
	if l.wrong[r.Source] >= maxWrong {
		return nil, errors.New("too many invalid invitations came from this address; hint: try again in a minute")
	}

	hash := sha256.Sum256(r.Key)
	n := slices.IndexFunc(l.Invitations, func(i Invitation) bool { return i.Hash == hash })
	if n < 0 {
		l.wrong[r.Source]++
		return nil, errors.New(`the invitation is unknown or more than a day old; hint: run "scagent invite" again on the inviting host`)
	}
	return &l.Invitations[n], nil
}
