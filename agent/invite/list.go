package invite

import (
	"crypto/rand"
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

// Invitation is stored without its key.
type Invitation struct {
	Hash   [sha256.Size]byte `json:"hash"` // of the key
	Until  time.Time         `json:"until"`
	Uses   int               `json:"uses"`
	Guests []string          `json:"guests"`          // one for each use, see Request.guest
	Hosts  []string          `json:"hosts,omitempty"` // their names and addresses, for users
	Worker bool              `json:"worker"`          // they get a worker token

	// Secret is the public id of the secret under which the invitation was made. The invitation ends when the node
	// no longer accepts that secret. It is empty if the node had no secret or an older version, see List.Bind.
	Secret    string `json:"secret,omitempty"`
	Withdrawn bool   `json:"withdrawn,omitempty"`
}

// ID returns the id by which users name the invitation. It does not reveal the key.
func (i *Invitation) ID() string { return hex.EncodeToString(i.Hash[:idBytes]) }

// End returns when the invitation expires, or its secret if that is earlier. chain has the secrets of the node.
// The time is zero if the node no longer has the secret.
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

// List has the invitations of a node. The caller serializes calls, and stores the List after a change. Methods get
// the secrets of the node as a chain, which is nil in an open pool.
type List struct {
	Invitations []Invitation `json:"invitations,omitempty"`

	wrong  map[string]int // wrong keys of each source in the current minute
	minute time.Time
}

// Any reports whether a host may still come with an invitation, even with one that has expired.
func (l *List) Any() bool {
	return slices.ContainsFunc(l.Invitations, func(i Invitation) bool { return time.Since(i.Until) <= keepFor })
}

// Add makes an invitation under the current secret, and returns its key.
func (l *List) Add(i Invitation, chain secret.Chain) (key [keyBytes]byte) {
	rand.Read(key[:])
	i.Hash = sha256.Sum256(key[:])
	if chain != nil {
		i.Secret = chain.Current().Cluster()
	}

	l.Invitations = slices.DeleteFunc(l.Invitations, func(i Invitation) bool { return time.Since(i.Until) > keepFor })
	l.Invitations = append(l.Invitations, i)
	return key
}

// Bind assigns the oldest secret of a chain to the invitations that name none, because any replacement may have
// come after them. With a nil chain they end. Bind reports whether there were such invitations.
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

// Open returns the invitations that have not ended. They include those that are used up, because their guests may
// ask again.
func (l *List) Open(chain secret.Chain) []Invitation {
	return slices.DeleteFunc(slices.Clone(l.Invitations), func(i Invitation) bool { return i.check(chain) != nil })
}

// Withdraw ends the open invitation with an id, and returns it as it was.
func (l *List) Withdraw(id string, chain secret.Chain) (was Invitation, ok bool) {
	n := slices.IndexFunc(l.Invitations, func(i Invitation) bool { return i.ID() == id && i.check(chain) == nil })
	if n < 0 {
		return Invitation{}, false
	}

	i := &l.Invitations[n]
	was = *i
	i.Withdrawn = true
	i.Until = time.Now() // older versions read only this
	return was, true
}

// Admit uses an invitation, and returns the secrets for its guest. A guest that was admitted may ask again.
func (l *List) Admit(r Request, chain secret.Chain) (secret.Chain, error) {
	i, err := l.find(r)
	if err != nil {
		return nil, err
	}
	if err := i.check(chain); err != nil {
		return nil, err
	}
	if !i.Worker && !chain.Current().Full() {
		return nil, errors.New("the invitation is for the full secret, but the inviting host now has only a worker token; hint: invite from another host")
	}

	guest := r.guest()
	asksAgain := guest != "" && slices.Contains(i.Guests, guest)
	if !asksAgain {
		if len(i.Guests) >= i.Uses {
			return nil, errors.New(`another host has already used the invitation; hint: run "scagent invite" again on the inviting host, with -uses N for several hosts`)
		}
		i.Guests = append(i.Guests, guest)
		i.Hosts = append(i.Hosts, fmt.Sprintf("%.64s (%s)", r.Name, r.Source))
	}

	if i.Worker {
		return chain.Tokens(), nil
	}
	return chain, nil
}

// find returns the invitation with the key of a request. It limits the wrong keys of each source.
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
