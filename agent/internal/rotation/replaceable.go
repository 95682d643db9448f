package rotation

import (
	"errors"

	"github.com/scagent/scagent/agent/secret"
)

// IsReplaceable reports whether the agent uses a secret that no other host has, so that it follows
// its file to any other secret.
func (r *Rotation) IsReplaceable() bool { return r.replaceable.Load() }

// Share makes sure that the secret is no longer replaceable. Call it before the secret is sent to
// another host.
func (r *Rotation) Share() error {
	r.mu.Lock()
	defer r.mu.Unlock()

	if !r.IsReplaceable() && !r.owesMark.Load() {
		return nil
	}

	c, err := secret.MarkShared(r.File)
	if err != nil {
		return err
	}

	r.owesMark.Store(false)
	if !c.Has(r.Conns.Keys.Chain().Current()) {
		return errors.New("the inviting host is moving to another pool")
	}
	r.setReplaceable(false)
	return nil
}

// NoteOtherHost records that another host has the secret, for example through a shared home. If the
// file can't be changed now, Watch tries again.
func (r *Rotation) NoteOtherHost() {
	if !r.replaceable.CompareAndSwap(true, false) {
		return
	}

	r.owesMark.Store(true)
	if err := r.Share(); err != nil {
		r.Conns.Logger.Warn("agent: can't record in the secret file that another host has its secret", "err", err)
	}
}

// setReplaceable also updates the record in the state directory.
func (r *Rotation) setReplaceable(is bool) {
	r.replaceable.Store(is)

	shared := r.File
	if is {
		shared = ""
	}
	if r.StateDir != "" {
		_ = secret.RecordShared(r.StateDir, shared) // only a safeguard, which the next start writes again
	}
}

// adoptLocked replaces the agent's replaceable secret with the unrelated secrets in its file. The old
// secret is dropped at once. If it stayed in the chain, the whole pool would learn to accept it.
func (r *Rotation) adoptLocked(c secret.Chain, isReplaceable bool) {
	if !c.Current().Full() {
		r.Conns.Logger.Warn("agent: the secret file has a worker token, which the agent will use only after a restart", "file", r.File)
		return
	}

	r.setReplaceable(isReplaceable)
	if err := r.Conns.Keys.Reset(c); err != nil {
		r.Conns.Logger.Error("agent: can't use the new secret", "err", err)
		return
	}

	r.Conns.Logger.Info("agent: now using a new secret", "file", r.File)
	r.Disconnect()
	r.Adopted()
}
