package rotation

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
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

const (
	// Path is the route on the port of an agent that Serve answers.
	Path = "/scagent/v1/secret"
	// Interval is the time between two checks of the secret file.
	Interval = 2 * time.Second
	// Timeout bounds a request for the secrets of another member.
	Timeout = 5 * time.Second

	askInterval    = time.Minute // between two requests for a newer secret if there is no sign of one
	maxAnswerBytes = 16 << 10
)

// Removals gives access to the host removals that this node has adopted. Each removal replaces the
// secret.
type Removals interface {
	// HasAdopted reports whether there is any removal.
	HasAdopted() bool
	// Withdraws reports whether a removal has replaced a secret of the chain.
	Withdraws(c secret.Chain) bool
	// Newest returns the secret of the last removal. There must be one.
	Newest() *secret.Secret
	// NoteRotation records a rotation that this node has learned from another member.
	NoteRotation(from, to *secret.Secret)
}

// Rotation keeps the secret of an agent up to date. Its exported fields are constant from the start of the agent on.
type Rotation struct {
	// Open needs these fields.
	File     string          // the configured secret file
	Copy     string          // a copy in the state directory, with newer secrets learned from the pool
	StateDir string          // where to record that the secret is shared; empty for a temporary agent
	PKI      *secret.PKI     // nil unless the user has their own certificate authority
	Removals Removals        // nil with PKI or Leader
	Leader   *secret.Keyring // for an agent inside another, such as the keepers' node, the outer one's keyring; otherwise nil

	// The other methods need these too.
	Conns      *reach.Connector
	Recheck    func()      // closes links whose secret is no longer accepted
	Disconnect func()      // closes all connections whose secret is no longer accepted
	Adopted    func()      // an unrelated secret has replaced a replaceable one
	Announced  wake.Signal // a member has announced a newer secret

	mu   sync.Mutex // serializes changes of the secrets, and guards read
	read string     // secret.Modified of File when it was last read

	fileErr atomic.Pointer[error] // the error from the last write to File, or nil

	replaceable atomic.Bool // see IsReplaceable
	owesMark    atomic.Bool // another host has the secret, but the file doesn't say so yet

	// Only Watch uses the fields below.
	loggedEnd       time.Time // the certificate expiry time that was last warned about
	loggedReloadErr string    // the certificate reload error that was last logged
}

// Open loads the secret, and returns the keyring for the node with the given key. hosts are the
// names and addresses to put in its certificate.
func (r *Rotation) Open(key ed25519.PrivateKey, hosts []string) (*secret.Keyring, error) {
	chain, err := r.load()
	if err != nil {
		return nil, err
	}
	return secret.NewKeyring(secret.Config{Chain: chain, Key: key, PKI: r.PKI, Hosts: hosts, Leader: r.Leader})
}

// Replace calls install, which must replace all the secrets in the keyring, while no other change
// is in progress. If install succeeds, Replace stores the new secret, closes the connections that
// use older ones, and calls done.
func (r *Rotation) Replace(install func() error, done func()) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	if err := install(); err != nil {
		return err
	}

	r.setReplaceable(false)
	r.keepLocked()
	r.Disconnect()
	done()
	return nil
}

// withdrawn reports whether a removal has replaced a secret of the chain.
func (r *Rotation) withdrawn(c secret.Chain) bool {
	return r.Removals != nil && r.Removals.Withdraws(c)
}

// load reads the secret file, and merges in any newer secrets from the copy in the state directory.
func (r *Rotation) load() (secret.Chain, error) {
	if r.Leader != nil {
		return r.Leader.History(), nil
	}

	r.read = secret.Modified(r.File) // read first, so that a concurrent change is noticed later
	isReplaceable := secret.IsReplaceable(r.File)
	chain, err := secret.Load(r.File)
	if err != nil {
		return nil, err
	}
	r.setReplaceable(isReplaceable)

	kept, err := secret.Load(r.Copy)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, fmt.Errorf("%w; hint: if the secret in %s is correct, move this file away", err, r.File)
	case r.withdrawn(chain): // File is outdated, perhaps because the agent can't write to it
		chain = kept
	case kept.Has(chain.Current()) && kept.Current().Full() == chain.Current().Full():
		chain = kept.Reload(chain)
	}

	if r.withdrawn(chain) { // the agent ended before it had written the files
		return secret.Chain{{Secret: r.Removals.Newest()}}, nil
	}
	return chain, nil
}

// Watch looks for a newer secret until the agent stops. It checks the secret file on every tick. It
// asks other members when something suggests that they have a newer secret, and otherwise every
// askInterval.
func (r *Rotation) Watch() {
	var (
		refused uint64 // packets encrypted with unknown keys
		asked   = time.Now()
		inPool  = false
		chain   = r.Conns.Keys.Chain()
	)
	for wake.Wait(r.Conns.Context, r.Conns.Beat(Interval)) {
		r.renewCertificates()
		due := r.Announced.Take() // once per tick, however many messages arrive
		if r.Leader == nil {
			r.Reload()
			r.repairFile()
		}
		if r.owesMark.Load() {
			_ = r.Share() // NoteOtherHost has logged the failure
		}

		n := r.Conns.Pool.Stats().Refused[membership.RefusedUnknownKey]
		wasInPool := inPool
		inPool = r.Conns.Present() > 1
		due = due || n > refused || time.Since(asked) > askInterval || inPool != wasInPool
		refused = n

		if due && inPool && r.Leader == nil {
			asked = time.Now()
			r.learn()
		}

		before := chain
		chain = r.Conns.Keys.Chain()
		if slices.ContainsFunc(before, func(e secret.Entry) bool { return !chain.Has(e.Secret) }) {
			if r.Conns.Keys.History().Has(before.Current()) { // a removal or a pairing has its own message
				r.Conns.Logger.Info("agent: a replaced secret is no longer accepted")
			}
			r.Recheck()
		}
		if !r.Conns.Keys.History().Has(before.Current()) { // a removal or a pairing has replaced all secrets
			r.Disconnect()
		}
	}
}

// Reload reads the file if it has changed, and merges or adopts its secrets.
func (r *Rotation) Reload() {
	r.mu.Lock()
	defer r.mu.Unlock()

	modified := secret.Modified(r.File)
	if modified == r.read || r.Leader != nil {
		return
	}
	r.read = modified

	isReplaceable := secret.IsReplaceable(r.File) // if the file changes meanwhile, the next call corrects it
	c, err := secret.Load(r.File)
	if err != nil {
		r.Conns.Logger.Error("agent: can't reload the secret, so the old one stays in use", "err", err)
		return
	}
	if r.withdrawn(c) {
		r.Conns.Logger.Warn("agent: ignoring the secret file, because a removed host knows its secret", "file", r.File)
		return
	}

	switch {
	case !r.IsReplaceable():
	case !c.Has(r.Conns.Keys.Chain().Current()):
		r.adoptLocked(c, isReplaceable)
		return
	case !isReplaceable:
		r.setReplaceable(false)
	}

	r.mergeLocked(c, r.File, r.Conns.Keys.Reload)
	if !r.Conns.Keys.Chain().Has(c.Current()) {
		r.Conns.Logger.Warn("agent: the secret file has an unrelated secret, which the agent will use only after a restart",
			"file", r.File)
	}
}

// learn merges the secrets of another member.
func (r *Rotation) learn() {
	old := r.Conns.Keys.Chain().Current()
	c, from, err := r.ask()
	if err != nil {
		r.Conns.Logger.Debug("agent: no member returned its secret", "err", err)
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	if !r.Conns.Keys.Chain().Current().Equal(old) { // the member may have been removed meanwhile
		return
	}
	r.mergeLocked(c, from, r.Conns.Keys.Replace)

	if current := r.Conns.Keys.Chain().Current(); r.Removals != nil && !current.Equal(old) {
		r.Removals.NoteRotation(old, current)
	}
}

// mergeLocked merges a chain into the accepted secrets. If that changes them, it stores and announces them.
func (r *Rotation) mergeLocked(c secret.Chain, from string, merge func(secret.Chain) (bool, error)) {
	old := r.Conns.Keys.Chain().Current()
	ok, err := merge(c)
	if err != nil {
		r.Conns.Logger.Warn("agent: a newer secret was rejected", "from", from, "err", err)
	}
	if !ok {
		return
	}

	r.keepLocked()
	if r.Conns.Keys.Chain().Current().Equal(old) {
		r.Conns.Logger.Info("agent: the list of replaced secrets has changed", "from", from)
	} else {
		r.Conns.Logger.Info("agent: the secret was replaced",
			"from", from, "old_until", r.Conns.Keys.History()[1].Until.Format(time.RFC3339))
	}
	if err := r.Conns.Pool.Broadcast([]byte{reach.MessageRotated}); err != nil {
		r.Conns.Logger.Warn("agent: can't announce the new secret", "err", err)
	}
}

// renewCertificates reloads the certificates in r.PKI if their files have changed, and logs a
// warning when they are about to expire.
func (r *Rotation) renewCertificates() {
	if r.PKI == nil {
		return
	}

	changed, err := r.PKI.Reload()
	end, warn := r.PKI.Ends()
	if changed {
		r.Conns.Logger.Info("agent: new certificates are in use", "until", end.Format(time.RFC3339))
	}

	if text := fmt.Sprint(err); err != nil && text != r.loggedReloadErr {
		r.loggedReloadErr = text
		r.Conns.Logger.Warn("agent: can't use the new certificates, so the old ones stay in use",
			"until", end.Format(time.RFC3339), "err", err)
	}

	if time.Now().After(warn) && !end.Equal(r.loggedEnd) {
		r.loggedEnd = end
		r.Conns.Logger.Warn("agent: this host's certificate is expiring, and other hosts will then reject it (renew the -tls-cert file)",
			"until", end.Format(time.RFC3339))
	}
}

// keepLocked stores the secrets for the next start: in the configured file if the agent may
// write to it, and in the state directory.
func (r *Rotation) keepLocked() {
	chain := r.Conns.Keys.History()
	if b, err := os.ReadFile(r.File); err != nil || !bytes.Equal(b, chain.Text()) {
		if err := r.saveFileLocked(chain); err != nil {
			r.Conns.Logger.Warn("agent: the new secret is stored only in the state directory", "err", err)
		}
	}

	if err := chain.Save(r.Copy); err != nil {
		r.Conns.Logger.Error("agent: can't save the new secret, so the agent may not find the pool after a restart", "err", err)
	}
	r.read = secret.Modified(r.File)
}

// ask fetches the secrets of a random member that may submit. It asks masters first, because other
// members may have worker tokens.
func (r *Rotation) ask() (chain secret.Chain, from string, err error) {
	var members []*membership.Member
	for _, m := range r.Conns.Pool.Others() {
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
func (r *Rotation) fetch(node string) (secret.Chain, error) {
	ctx, cancel := context.WithTimeout(r.Conns.Context, Timeout)
	defer cancel()

	res, err := r.Conns.Request(ctx, r.Conns.Submitters, http.MethodGet, node, Path)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()

	b, err := io.ReadAll(io.LimitReader(res.Body, maxAnswerBytes+1))
	if err != nil {
		return nil, err
	}
	return secret.ParseChain(b)
}

// Serve serves Path to members: the secrets to nodes that may submit, and worker
// tokens to the others. Nodes reject the answer of a node that has only a token itself.
func (r *Rotation) Serve(w http.ResponseWriter, req *http.Request) {
	peer, err := r.Conns.Keys.PeerOfTLS(req.TLS)
	if err != nil { // can't happen, since the router has checked the certificate
		http.Error(w, "expected a host's certificate", http.StatusForbidden)
		return
	}

	chain := r.Conns.Keys.Chain()
	if !peer.Submit {
		chain = chain.Tokens()
	}

	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = w.Write(chain.Text()) // an error means that the client is gone
}
