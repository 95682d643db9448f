package rotation

import (
	"path/filepath"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/secret"
)

// A secret file is stale if it contains a secret that a removal has replaced. The agent ignores a
// stale file. It also ignores any rotation of that secret, because it can't tell whether the
// removed host made it.

// fileIsStale reports whether the file has a secret that a removed host knows.
func (r *Rotation) fileIsStale() bool {
	if r.Removals == nil || !r.Removals.HasAdopted() {
		return false
	}
	c, err := secret.Load(r.File)
	return err == nil && r.withdrawn(c)
}

// saveFileLocked writes the secrets to the file, and remembers the cause of a failure.
func (r *Rotation) saveFileLocked(chain secret.Chain) error {
	_, _ = secret.MarkShared(r.File) // keeps the secret unasked; if it fails, so does Save

	err := chain.Save(r.File)
	if err != nil {
		r.fileErr.Store(&err)
		return err
	}
	r.fileErr.Store(nil)
	return nil
}

// repairFile replaces a stale file. After a failure, the next check tries again.
func (r *Rotation) repairFile() {
	r.mu.Lock()
	defer r.mu.Unlock()

	if !r.fileIsStale() {
		return
	}
	if err := r.saveFileLocked(r.Conns.Keys.History()); err != nil {
		return
	}
	r.Conns.Logger.Warn("agent: updated the secret file, because a removed host knew its old secret", "file", r.File)
}

// StaleFile describes the file if it is stale. Otherwise it returns nil.
func (r *Rotation) StaleFile() *api.StaleSecretFile {
	if !r.fileIsStale() {
		return nil
	}

	stale := &api.StaleSecretFile{Path: r.File, Cause: "the agent has not written it yet"}
	if path, err := filepath.Abs(r.File); err == nil {
		stale.Path = path
	}
	if err := r.fileErr.Load(); err != nil {
		stale.Cause = (*err).Error()
	}
	return stale
}

// FileProblem returns why the file does not have the current secret, or "" if no write has failed.
func (r *Rotation) FileProblem() string {
	failure := r.fileErr.Load()
	if failure == nil {
		return ""
	}

	c, err := secret.Load(r.File)
	if err == nil && c.Has(r.Conns.Keys.Chain().Current()) { // the user has replaced the file
		return ""
	}
	return (*failure).Error()
}
