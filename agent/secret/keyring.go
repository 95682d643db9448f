package secret

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/membership/seal"
)

// Keyring holds a node's credentials in a secured pool: its own key and the secrets that it
// accepts. Its methods may be called from any goroutine.
type Keyring struct {
	key    ed25519.PrivateKey // constant
	node   string             // constant
	pki    *PKI               // constant; nil if certificates come from the secret
	hosts  []string           // constant
	now    func() time.Time   // constant
	leader *Keyring           // constant; see Config.Leader

	mu    sync.Mutex // serializes changes of state
	state atomic.Pointer[state]
}

// state is an immutable snapshot of a Keyring's secrets, and of the keys and certificates derived
// from them.
type state struct {
	all    Chain              // including expired secrets
	chain  Chain              // accepted secrets
	seal   *Secret            // the secret in chain that encrypts gossip
	until  time.Time          // when the current secret takes over from seal
	certs  []*tls.Certificate // one for each entry of chain; none with PKI
	roots  *x509.CertPool     // the authorities of chain, which all connections share; empty with PKI
	gossip []seal.Key
	beacon [][]byte
	copyOf *state // the state of Config.Leader from which this one was copied
}

// learnTime is how long the old secret encrypts gossip after it was replaced, so that all members can learn
// the new one.
const learnTime = 10 * time.Second

// Config configures a Keyring.
type Config struct {
	Chain Chain              // required
	Key   ed25519.PrivateKey // the node's private key; not used with PKI
	PKI   *PKI               // if nil, certificates come from the secret
	// Hosts lists the node's names and addresses, for programs that check them in its certificate,
	// such as curl. A name is included only if the client asks for that name, so that a network
	// scan reveals no names. Clients that ask for no name get a certificate with the addresses.
	Hosts []string
	// Leader is the keyring of another node in this process. If it is set, this keyring always uses
	// the leader's secrets.
	Leader *Keyring
}

// NewKeyring returns a node's keyring. It returns an error if c.Chain is empty.
func NewKeyring(c Config) (*Keyring, error) {
	if len(c.Chain) == 0 {
		return nil, errors.New("the keyring has no secret")
	}

	k := &Keyring{key: c.Key, pki: c.PKI, hosts: c.Hosts, now: time.Now, leader: c.Leader}
	if k.pki != nil {
		k.node = k.pki.own.Load().node
	} else {
		k.node, _ = NodeID(c.Key.Public()) // never fails for Ed25519
	}
	return k, k.set(c.Chain, c.Chain.Current(), time.Time{})
}

// set replaces the chain with c. If the secret old is still accepted, it keeps encrypting gossip
// and beacons until the given time. After that, the current secret encrypts them.
func (k *Keyring) set(c Chain, old *Secret, until time.Time) error {
	return k.setState(&state{all: slices.Clone(c), until: until}, old)
}

// setState derives the remaining fields of st from st.all and st.until, and makes st the current
// state.
func (k *Keyring) setState(st *state, old *Secret) error {
	now := k.now()
	st.roots = x509.NewCertPool()
	for i, e := range st.all {
		if i > 0 && e.expired(now) {
			continue
		}

		if k.pki == nil {
			cert, err := e.Secret.certificate(k.key, nil)
			if err != nil {
				return err
			}
			st.certs = append(st.certs, cert)

			for _, a := range e.Secret.authorities() {
				st.roots.AddCert(a.cert)
			}
		}

		st.chain = append(st.chain, e)
		st.gossip = append(st.gossip, seal.Key{Tag: e.Secret.tag, Secret: e.Secret.gossip})
		st.beacon = append(st.beacon, e.Secret.discovery[:])
	}

	// The keys that encrypt move to the front.
	i := 0
	if now.Before(st.until) {
		i = max(0, st.chain.index(old))
	}
	st.seal = st.chain[i].Secret
	st.gossip[0], st.gossip[i] = st.gossip[i], st.gossip[0]
	st.beacon[0], st.beacon[i] = st.beacon[i], st.beacon[0]

	k.state.Store(st)
	return nil
}

// certificate returns this node's certificate for the accepted secret st.chain[i].
func (k *Keyring) certificate(st *state, i int) *tls.Certificate {
	if k.pki != nil {
		return &k.pki.own.Load().cert
	}
	return st.certs[i]
}

// current removes expired secrets and returns the state.
func (k *Keyring) current() *state {
	if k.leader != nil {
		return k.follow()
	}

	st := k.state.Load()
	now := k.now()
	sealed := st.seal == st.chain.Current() || now.Before(st.until)
	if sealed && !slices.ContainsFunc(st.chain, func(e Entry) bool { return e.expired(now) }) {
		return st
	}

	k.mu.Lock()
	defer k.mu.Unlock()

	st = k.state.Load()
	if err := k.set(st.all, st.seal, st.until); err != nil {
		return st // does not happen: these certificates were issued before
	}
	return k.state.Load()
}

// follow copies the secrets of the leader if they have changed, and returns the state.
func (k *Keyring) follow() *state {
	if st := k.state.Load(); st.copyOf == k.leader.current() {
		return st
	}

	k.mu.Lock()
	defer k.mu.Unlock()

	lead := k.leader.current()
	_ = k.setState(&state{all: lead.all, until: lead.until, copyOf: lead}, lead.seal) // can't fail: the leader has issued certificates from the same secrets
	return k.state.Load()
}

// Node returns the id of this node.
func (k *Keyring) Node() string { return k.node }

// Chain returns the accepted secrets, the current one first.
func (k *Keyring) Chain() Chain { return k.current().chain }

// History returns the accepted and the expired secrets, the current one first.
func (k *Keyring) History() Chain { return k.current().all }

// Submits reports whether this node's certificate lets it submit tasks.
func (k *Keyring) Submits() bool {
	if k.pki != nil {
		return !slices.Contains(k.pki.own.Load().chain[0].Subject.OrganizationalUnit, WorkerUnit)
	}
	return k.current().chain.Current().Full()
}

// Replace merges another node's chain into the keyring (see Chain.Merge), and reports whether that
// changed anything. Gossip stays encrypted with the previous key for another ten seconds
// (learnTime).
func (k *Keyring) Replace(c Chain) (bool, error) { return k.change(c, Chain.Merge) }

// Reload merges the chain from this node's own secret file into the keyring (see Chain.Reload), and
// reports whether that changed anything. As with Replace, the previous key encrypts gossip for a
// while longer.
func (k *Keyring) Reload(c Chain) (bool, error) { return k.change(c, Chain.Reload) }

func (k *Keyring) change(c Chain, merge func(_, c Chain) Chain) (bool, error) {
	k.mu.Lock()
	defer k.mu.Unlock()

	st := k.state.Load()
	if len(c) == 0 {
		return false, nil
	}
	if !st.all.Current().Full() {
		c = c.Tokens()
	}

	merged := merge(st.all, c)
	isToken := func(e Entry) bool { return !e.Secret.Full() }
	switch {
	case merged.Equal(st.all):
		return false, nil
	case st.all.Current().Full() && slices.ContainsFunc(merged, isToken):
		return false, errors.New("can't replace the full secret with a worker token")
	}
	return true, k.set(merged, st.seal, k.now().Add(learnTime))
}

// GossipKeys returns the keys of gossip. The first encrypts, and all decrypt.
func (k *Keyring) GossipKeys() []seal.Key { return k.current().gossip }

// BeaconKeys returns the keys of beacons. The first encrypts, and all decrypt.
func (k *Keyring) BeaconKeys() [][]byte { return k.current().beacon }
