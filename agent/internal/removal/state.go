package removal

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/secret"
)

const (
	// stateFile is the file of the state in the state directory.
	stateFile = "removals.json"
	// keepKnown is how long the key of an absent member is remembered.
	keepKnown = 30 * 24 * time.Hour
	// maxKnown bounds the remembered members. Further ones are not remembered.
	maxKnown = 8192
	// maxFormer is the maximum length of state.Former. When it is full, the oldest secrets are
	// kept.
	maxFormer = 16
)

// state is what a node keeps on disk to make, accept and pass on removals.
type state struct {
	Known  map[string]knownMember `json:"known"`            // by id, without this node
	Grants []grant                `json:"grants,omitempty"` // the adopted removals, the oldest first
	// Removed has the known members that removals have shut out, by id, until they are let in again.
	Removed map[string]knownMember `json:"removed,omitempty"`
	// Withdrawn has the public ids of the secrets that removals have replaced on this node.
	Withdrawn []string `json:"withdrawn,omitempty"`

	// Former lists the secrets that this node replaced because another member told it to. That
	// member may have been a host that is being removed, so a removal based on one of these secrets
	// remains valid for secret.Grace. Former applies only while the current secret has the public
	// id FormerOf, so a new secret from the user's file cancels it.
	Former   []formerSecret `json:"former,omitempty"`
	FormerOf string         `json:"former_of,omitempty"`
}

// knownMember is a member whose key this node knows.
type knownMember struct {
	Name      string           `json:"name"`
	Addrs     []netip.AddrPort `json:"addrs"`
	Seen      time.Time        `json:"seen"`
	Transient bool             `json:"transient,omitempty"` // its key lasts only as long as its process
	Shared    bool             `json:"shared,omitempty"`    // the keepers' node, whose key every former keeper has
}

// grant is a removal together with its new secret, or with that secret's worker token.
type grant struct {
	Removal *secret.Removal `json:"removal"`
	Secret  storedSecret    `json:"secret"`
}

type formerSecret struct {
	Secret storedSecret `json:"secret"`
	Until  time.Time    `json:"until"`
}

// storedSecret is a secret that JSON encodes as its text.
type storedSecret struct{ *secret.Secret }

func (s storedSecret) MarshalText() ([]byte, error) { return []byte(s.Text()), nil }

func (s *storedSecret) UnmarshalText(text []byte) (err error) {
	s.Secret, err = secret.Parse(string(text))
	return err
}

// valid reports whether the grant has the secret that its removal names.
func (g grant) valid() bool {
	return g.Removal != nil && g.Secret.Secret != nil && g.Removal.Introduces(g.Secret.Secret)
}

// loadState reads the state. A missing file is an empty state.
func loadState(path string) (state, error) {
	var s state
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err == nil && !s.complete() {
		err = errors.New("a secret is missing or wrong")
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return s, fmt.Errorf("can't read %s: %w; hint: if the secret file has the pool's newest secret, move this file away", path, err)
	}

	if s.Known == nil {
		s.Known = map[string]knownMember{}
	}
	return s, nil
}

func (s *state) complete() bool {
	badGrant := slices.ContainsFunc(s.Grants, func(g grant) bool { return !g.valid() })
	badFormer := slices.ContainsFunc(s.Former, func(f formerSecret) bool { return f.Secret.Secret == nil })
	return !badGrant && !badFormer
}

// withdraws reports whether a removal has replaced a secret of the chain.
func (s *state) withdraws(c secret.Chain) bool {
	return slices.ContainsFunc(c, func(e secret.Entry) bool { return slices.Contains(s.Withdrawn, e.Secret.Cluster()) })
}

// bases returns the secrets on which a removal may be based: the accepted secrets, plus the
// unexpired ones in s.Former.
func (s *state) bases(accepted secret.Chain, now time.Time) secret.Chain {
	bases := slices.Clone(accepted)
	if s.FormerOf != accepted.Current().Cluster() {
		return bases
	}

	for _, f := range s.Former {
		if now.Before(f.Until) && !bases.Has(f.Secret.Secret) {
			bases = append(bases, secret.Entry{Secret: f.Secret.Secret, Until: f.Until})
		}
	}
	return bases
}

// noteRotation records that another member has changed the current secret from one to another.
func (s *state) noteRotation(from, to *secret.Secret, now time.Time) {
	if s.FormerOf != from.Cluster() {
		s.Former = nil
	}
	s.FormerOf = to.Cluster()

	s.Former = slices.DeleteFunc(s.Former, func(f formerSecret) bool { return now.After(f.Until) })
	if len(s.Former) < maxFormer {
		s.Former = append(s.Former, formerSecret{Secret: storedSecret{from}, Until: now.Add(secret.Grace)})
	}
}

// after returns the state after the adoption of a grant, which replaces the secrets of old.
func (s *state) after(g grant, old secret.Chain) state {
	next := state{
		Known:     maps.Clone(s.Known),
		Grants:    append(slices.Clone(s.Grants), g),
		Withdrawn: slices.Clone(s.Withdrawn),
	}

	next.Removed = map[string]knownMember{}
	maps.Copy(next.Removed, s.Removed)
	for _, id := range g.Removal.Removed {
		if m, ok := s.Known[id]; ok {
			next.Removed[id] = m
		}
	}

	maps.DeleteFunc(next.Known, func(id string, m knownMember) bool {
		_, stays := g.Removal.Heir(id)
		return !stays && !m.Shared
	})
	for _, e := range old {
		if id := e.Secret.Cluster(); id != g.Secret.Cluster() { // a forged token can have any public id
			next.Withdrawn = append(next.Withdrawn, id)
		}
	}
	return next
}

// grantFor returns the grant that node needs next, or nil. The caller must have verified node's
// key.
//
// A node that has missed several removals gets them one at a time. Every one of them must list it
// as an heir (a node that gets the new secret), and they must lead to a secret that is still
// accepted.
func (s *state) grantFor(node string, claims secret.Claims, accepted secret.Chain, now time.Time) *grant {
	var later *secret.Removal
	for _, g := range slices.Backward(s.Grants) {
		leadsOn := accepted.Has(g.Secret.Secret) || later != nil && later.Replaces(g.Secret.Secret, now)
		_, isHeir := g.Removal.Heir(node)
		if !leadsOn || !isHeir {
			return nil
		}

		if share := g.Removal.Share(g.Secret.Secret, node, claims, now); share != nil {
			return &grant{Removal: g.Removal, Secret: storedSecret{share}}
		}
		later = g.Removal
	}
	return nil
}
