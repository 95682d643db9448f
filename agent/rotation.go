package agent

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
)

// `scagent secret rotate` replaces a secret in the file of one agent. That agent notices
// the change and announces it by gossip. Each other agent fetches the new secret from a
// member that may submit, over TLS with the old secret. Agents that were down fetch it when
// they are back, as long as the old one is valid. Agents encrypt gossip with the new key only
// after a wait in which the others learn it. An agent that has not learned it by then can still
// be reached over TCP.

const (
	secretPath      = "/scagent/v1/secret"
	secretInterval  = 2 * time.Second
	secretAsk       = time.Minute // between two requests for a newer secret if there is no sign of one
	maxSecretAnswer = 16 << 10
	secretTimeout   = 5 * time.Second
)

// rotation keeps the secret of an agent up to date. Its first fields are constant from the start on.
type rotation struct {
	file      string      // with the secret
	kept      string      // a copy in the state directory, with replacements that this node learned from the pool
	pki       *secret.PKI // nil without certificates of the user's own authority
	conns     *reach.Connector
	recheck   func()      // closes links whose secret is no longer accepted
	announced wake.Signal // a member has announced a newer secret

	disconnect func()          // closes all connections whose secret is no longer accepted
	removals   *removals       // nil with pki, and for the member pool
	leader     *secret.Keyring // of the host of the member pool, which has no secrets of its own; nil for other nodes

	mu   sync.Mutex // serializes changes of the secrets, and guards read
	read string     // changes with the file

	fileErr atomic.Pointer[error] // why the last write of the file has failed; nil: it has not

	// Only watch uses the fields below.
	toldEnd    time.Time // the end of a certificate that was logged
	toldReload string    // why new certificates cannot be used, as it was logged
}

// open returns the keyring of the node with a key and a name.
func (r *rotation) open(cfg *Config, key ed25519.PrivateKey, name string) (*secret.Keyring, error) {
	chain, err := r.load()
	if err != nil {
		return nil, err
	}
	hosts := []string{name, "localhost"}
	if addr, err := cfg.advertise(netip.AddrPort{}); cfg.Advertise != "" && err == nil {
		hosts = append(hosts, addr.Addr().String())
	}
	return secret.NewKeyring(secret.Config{Chain: chain, Key: key, PKI: cfg.PKI, Hosts: hosts, Leader: r.leader})
}

// load reads the file with the secret. If the state directory has a replacement for that secret, load
// returns it too.
func (r *rotation) load() (secret.Chain, error) {
	if r.leader != nil {
		return r.leader.History(), nil
	}

	r.read = secret.Modified(r.file) // read first, so that a concurrent change is noticed later
	chain, err := secret.Load(r.file)
	if err != nil {
		return nil, err
	}
	kept, err := secret.Load(r.kept)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, fmt.Errorf("%w; move it away if the one in %s is right", err, r.file)
	case r.removals.withdraws(chain): // the agent may not write to the file
		chain = kept
	case kept.Has(chain.Current()) && kept.Current().Full() == chain.Current().Full():
		chain = kept.Reload(chain)
	}

	if r.removals.withdraws(chain) { // the agent ended before it had written the files
		return secret.Chain{{Secret: r.removals.newest()}}, nil
	}
	return chain, nil
}

// watch looks for a newer secret until the agent ends: in the file, and on other
// members when there is a sign of one.
func (r *rotation) watch() {
	var (
		refused uint64 // packets encrypted with unknown keys
		asked   = time.Now()
		inPool  = false
		chain   = r.conns.Keys.Chain()
	)
	for wake.Wait(r.conns.Context, r.conns.Beat(secretInterval)) {
		r.renewCertificates()
		due := r.announced.Take() // once per tick, however many messages arrive
		if r.leader == nil {
			r.reload()
			r.repairFile()
		}

		n := r.conns.Pool.Stats().Refused[membership.RefusedUnknownKey]
		due = due || n > refused || time.Since(asked) > secretAsk || (r.conns.Present() > 1) != inPool
		refused, inPool = n, r.conns.Present() > 1
		if due && inPool && r.leader == nil {
			asked = time.Now()
			r.learn()
		}

		before := chain
		chain = r.conns.Keys.Chain()
		if slices.ContainsFunc(before, func(e secret.Entry) bool { return !chain.Has(e.Secret) }) {
			r.conns.Logger.Print("[INFO] agent: a replaced secret is no longer accepted")
			r.recheck()
		}
		if !r.conns.Keys.History().Has(before.Current()) { // a removal
			r.disconnect()
		}
	}
}

// reload merges the secrets of the file if it has changed.
func (r *rotation) reload() {
	r.mu.Lock()
	defer r.mu.Unlock()

	modified := secret.Modified(r.file)
	if modified == r.read {
		return
	}
	r.read = modified

	c, err := secret.Load(r.file)
	if err != nil {
		r.conns.Logger.Printf("[ERR] agent: the secret cannot be read again, and the old one stays in force: err=%q", err)
		return
	}
	if r.removals.withdraws(c) {
		r.conns.Logger.Printf("[WARN] agent: the file has a secret that a removed host knows, and the agent ignores it: file=%s", r.file)
		return
	}

	r.mergeLocked(c, r.file, r.conns.Keys.Reload)
	if !r.conns.Keys.Chain().Has(c.Current()) {
		r.conns.Logger.Printf("[WARN] agent: the file has another secret, which does not replace the one in force; the agent will use it from the next start on: file=%s", r.file)
	}
}

// learn merges the secrets of another member.
func (r *rotation) learn() {
	old := r.conns.Keys.Chain().Current()
	c, from, err := r.ask()
	if err != nil {
		r.conns.Logger.Printf("[DEBUG] agent: no member returned its secret: err=%q", err)
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	if !r.conns.Keys.Chain().Current().Equal(old) { // the member may have been removed meanwhile
		return
	}
	r.mergeLocked(c, from, r.conns.Keys.Replace)

	if current := r.conns.Keys.Chain().Current(); r.removals != nil && !current.Equal(old) {
		r.removals.noteRotation(old, current)
	}
}

// mergeLocked merges a chain into the accepted secrets. If that changes them, it stores and announces them.
func (r *rotation) mergeLocked(c secret.Chain, from string, merge func(secret.Chain) (bool, error)) {
	old := r.conns.Keys.Chain().Current()
	ok, err := merge(c)
	if err != nil {
		r.conns.Logger.Printf("[WARN] agent: a newer secret was rejected: from=%s err=%q", from, err)
	}
	if !ok {
		return
	}

	r.keepLocked()
	if r.conns.Keys.Chain().Current().Equal(old) {
		r.conns.Logger.Printf("[INFO] agent: the list of replaced secrets has changed: from=%s", from)
	} else {
		r.conns.Logger.Printf("[INFO] agent: the secret was replaced: from=%s old_until=%s", from, r.conns.Keys.History()[1].Until.Format(time.RFC3339))
	}
	if err := r.conns.Pool.Broadcast([]byte{reach.MessageRotated}); err != nil {
		r.conns.Logger.Printf("[WARN] agent: the new secret was not announced: err=%q", err)
	}
}

// renewCertificates reads the certificates of Config.PKI again if their files have changed, and logs a
// warning when their end is near.
func (r *rotation) renewCertificates() {
	if r.pki == nil {
		return
	}
	changed, err := r.pki.Reload()
	end, warn := r.pki.Ends()
	if changed {
		r.conns.Logger.Printf("[INFO] agent: new certificates are in use: until=%s", end.Format(time.RFC3339))
	}
	if text := fmt.Sprint(err); err != nil && text != r.toldReload {
		r.toldReload = text
		r.conns.Logger.Printf("[WARN] agent: the new certificates cannot be used, and the old ones stay: until=%s err=%q", end.Format(time.RFC3339), err)
	}
	if time.Now().After(warn) && !end.Equal(r.toldEnd) {
		r.toldEnd = end
		r.conns.Logger.Printf("[WARN] agent: this node's certificate ends, and then other nodes reject this one; renew the file of -tls-cert: until=%s", end.Format(time.RFC3339))
	}
}

// keepLocked stores the secrets for the next start: in the configured file if the agent may
// write to it, and in the state directory.
func (r *rotation) keepLocked() {
	chain := r.conns.Keys.History()
	if b, err := os.ReadFile(r.file); err != nil || !bytes.Equal(b, chain.Text()) {
		if err := r.saveFileLocked(chain); err != nil {
			r.conns.Logger.Printf("[WARN] agent: the new secret is stored only in the state directory: err=%q", err)
		}
	}
	if err := chain.Save(r.kept); err != nil {
		r.conns.Logger.Printf("[ERR] agent: the new secret cannot be stored, and the agent may not find the pool after a restart: err=%q", err)
	}
	r.read = secret.Modified(r.file)
}

// ask fetches the secrets of a random member that may submit. It asks masters first, because other
// members may have worker tokens.
func (r *rotation) ask() (chain secret.Chain, from string, err error) {
	var members []*membership.Member
	for _, m := range r.conns.Pool.Others() {
		if m.Has(membership.RoleMaster) {
			members = slices.Insert(members, 0, m)
		} else {
			members = append(members, m)
		}
	}
	err = errors.New("there is no other member")
	for _, m := range members[:min(len(members), 3)] {
		if chain, err = r.fetch(m.ID); err == nil {
			return chain, m.Name, nil
		}
	}
	return nil, "", err
}

// fetch fetches the secrets of a node. The node must prove that it may submit, because a node with a
// worker token must not be able to replace the secret.
func (r *rotation) fetch(node string) (secret.Chain, error) {
	ctx, cancel := context.WithTimeout(r.conns.Context, secretTimeout)
	defer cancel()
	res, err := r.conns.Request(ctx, r.conns.Submitters, http.MethodGet, node, secretPath)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, maxSecretAnswer+1))
	if err != nil {
		return nil, err
	}
	return secret.ParseChain(b)
}

// serve serves secretPath to members: the secrets to nodes that may submit, and worker
// tokens to the others. Nodes reject the answer of a node that has only a token itself.
func (r *rotation) serve(w http.ResponseWriter, req *http.Request) {
	peer, err := r.conns.Keys.PeerOfTLS(req.TLS)
	if err != nil { // does not happen: authorized has checked it
		http.Error(w, "want a node's certificate", http.StatusForbidden)
		return
	}
	chain := r.conns.Keys.Chain()
	if !peer.Submit {
		chain = chain.Tokens()
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = w.Write(chain.Text()) // an error means that the client is gone
}
