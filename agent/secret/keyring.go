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

// Keyring has the credentials of a node in a secured pool: its own key and the secrets that it
// accepts. Its methods may be called from any goroutine.
type Keyring struct {
	key    ed25519.PrivateKey // constant
	node   string             // constant
	pki    *PKI               // constant; nil: certificates come from the secret
	hosts  []string           // constant
	now    func() time.Time   // constant
	leader *Keyring           // constant; see Config.Leader

	mu    sync.Mutex // serializes changes of state
	state atomic.Pointer[state]
}

// state is constant.
type state struct {
	all    Chain              // including expired secrets
	chain  Chain              // accepted secrets
	seal   *Secret            // encrypts gossip; one of chain
	until  time.Time          // when the current secret takes the place of seal
	certs  []*tls.Certificate // one for each entry of chain; none with PKI
	roots  *x509.CertPool     // the authorities of chain, which all connections share; empty with PKI
	gossip []seal.Key
	beacon [][]byte
	copyOf *state // the state of the leader that this one follows
}

// learnTime is how long the old secret encrypts gossip after it was replaced, so that all members can learn
// the new one.
const learnTime = 10 * time.Second

// Config configures a Keyring.
type Config struct {
	Chain Chain              // required
	Key   ed25519.PrivateKey // the node's; not used with PKI
	PKI   *PKI               // nil: certificates come from the secret
	// Hosts are names and addresses of the node that other programs may check, such as curl. The
	// certificate has a name only for clients that ask for it, so that a scan of the network
	// reveals no names. It has the addresses for clients that ask for no name.
	Hosts []string
	// Leader is the keyring of another node in this process. If it is set, the keyring always has the secrets of
	// that one.
	Leader *Keyring
}

// NewKeyring returns the keyring of the node with the key.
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

// set replaces the chain. The keys of old encrypt gossip and beacons until a time, if it is still accepted,
// otherwise those of the current secret.
func (k *Keyring) set(c Chain, old *Secret, until time.Time) error {
	return k.setState(&state{all: slices.Clone(c), until: until}, old)
}

// setState completes a state that has all and until, and stores it.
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

// certificate returns that of this node for one of the accepted secrets.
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
	_ = k.setState(&state{all: lead.all, until: lead.until, copyOf: lead}, lead.seal) // the leader has issued such certificates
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

// Replace merges the chain of another node into this one, see Chain.Merge, and reports whether that
// changed anything. For learnTime, the same key as before encrypts gossip.
func (k *Keyring) Replace(c Chain) (bool, error) { return k.change(c, Chain.Merge) }

// Reload is Replace for the chain of this node's file, see Chain.Reload.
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
