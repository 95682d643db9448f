package agent

import (
	"path/filepath"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/secret"
)

// A secret file is stale if it has a secret that a removal has replaced. The agent ignores such a file, and also
// each rotation of it, because it cannot tell that rotation from one of the removed host.

// fileIsStale reports whether the file has a secret that a removed host knows.
func (r *rotation) fileIsStale() bool {
	if !r.removals.hasAdopted() {
		return false
	}
	c, err := secret.Load(r.file)
	return err == nil && r.removals.withdraws(c)
}

// saveFileLocked writes the secrets to the file, and remembers the cause of a failure.
func (r *rotation) saveFileLocked(chain secret.Chain) error {
	err := chain.Save(r.file)
	if err != nil {
		r.fileErr.Store(&err)
		return err
	}
	r.fileErr.Store(nil)
	return nil
}

// repairFile replaces a stale file. After a failure, the next check tries again.
func (r *rotation) repairFile() {
	r.mu.Lock()
	defer r.mu.Unlock()

	if !r.fileIsStale() {
		return
	}
	if err := r.saveFileLocked(r.conns.Keys.History()); err != nil {
		return
	}
	r.conns.Logger.Printf("[WARN] agent: the file had a secret that a removed host knows, and now has the one in force: file=%s", r.file)
}

// staleFile describes the file if it is stale. Otherwise it returns nil.
func (r *rotation) staleFile() *api.StaleSecretFile {
	if !r.fileIsStale() {
		return nil
	}

	stale := &api.StaleSecretFile{Path: r.file, Cause: "the agent has not written it yet"}
	if path, err := filepath.Abs(r.file); err == nil {
		stale.Path = path
	}
	if err := r.fileErr.Load(); err != nil {
		stale.Cause = (*err).Error()
	}
	return stale
}

// fileProblem returns why the file does not have the current secret, or "" if no write has failed.
func (r *rotation) fileProblem() string {
	failure := r.fileErr.Load()
	if failure == nil {
		return ""
	}

	c, err := secret.Load(r.file)
	if err == nil && c.Has(r.conns.Keys.Chain().Current()) { // the user has replaced the file
		return ""
	}
	return (*failure).Error()
}
