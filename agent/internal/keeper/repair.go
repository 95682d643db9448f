package keeper

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/blob"
)

// A file that no longer matches its hash stays in the store until another keeper has sent an intact one. So the leader
// keeps it in the list, and the other keepers keep their copies.

// isDamaged reports whether a file waits for repair.
func (f *files) isDamaged(hash string) bool { return slices.Contains(f.store.Replica.Damaged(), hash) }

// repair replaces a damaged file with another keeper's copy. If all the others respond that they
// don't have it, repair removes the file.
func (r *replica) repair(hash string) error {
	var silent error
	for _, h := range r.others() {
		_, err, _ := r.files.fetching.Do(hash, func() (any, error) { return nil, r.download(h.Node, hash) })
		if err == nil {
			r.log().Warn("keeper: replaced a damaged file with another keeper's copy (check this host's disk)",
				"blob", hash, logs.Quoted("from", h.Name))
			return r.files.store.Sync(hash)
		}
		if !errors.Is(err, blob.ErrNotFound) {
			silent = fmt.Errorf("the file is damaged on keeper %s, and %s didn't send its copy: %v; hint: try again, or check the keepers with: scagent keep",
				r.cfg.Self.Name, r.nameOf(h), err)
		}
	}
	if silent != nil {
		return silent
	}

	r.log().Warn("keeper: a file is damaged, and no other keeper has it (check this host's disk)", "blob", hash)
	r.files.dropDamaged(hash)
	return nil
}

// dropDamaged removes a damaged file, which is then missing.
func (f *files) dropDamaged(hash string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.store.Replica.DropDamaged(hash) {
		delete(f.held, hash)
		f.noteLocked(hash)
	}
}

// repairAll tries once to repair each damaged file.
func (r *replica) repairAll() {
	for _, hash := range r.files.store.Replica.Damaged() {
		if err := r.repair(hash); err != nil {
			r.log().Debug("keeper: a file was not repaired", "blob", hash, "err", err)
		}
	}
}
