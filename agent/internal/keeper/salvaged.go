package keeper

import (
	"errors"
	"path/filepath"

	"github.com/scagent/scagent/tasks/store/journal"
)

// A salvaged replica may lack records although its log looks complete. It is a fault, which a leader mends with a new
// copy. It counts only if this host is the only keeper, or becomes that by Recover.

var errSalvaged = errors.New(reasonSalvaged)

var errPartial = errors.New("this host has only some of the jobs, because it was still receiving them; hint: run this on another keeper")

// journalDir returns the directory of the records.
func (k *Keeper) journalDir() string { return filepath.Join(k.cfg.Dir, "journal", Name) }

// openStored opens the replica at the start. aside is the result of prepareAside. The caller holds k.changing.
func (k *Keeper) openStored(aside func(*storage) error) error {
	switch {
	case !journal.WasSalvaged(k.journalDir()):
		return k.open(aside)
	case aside != nil:
		return k.open(k.recoverSalvaged)
	case journal.IsBackup(k.journalDir()):
		return errBackup
	}
	return k.open(k.prepareSalvaged)
}

// prepareSalvaged returns errSalvaged unless this host is the only keeper.
func (k *Keeper) prepareSalvaged(s *storage) error {
	st := s.current()
	if st.ID != 0 && (len(st.Members) != 1 || st.Members[0].ID != st.ID) {
		return errSalvaged
	}
	return k.recoverSalvaged(s)
}

// recoverSalvaged makes this host the only keeper of the records that are left.
func (k *Keeper) recoverSalvaged(s *storage) error {
	st := s.current()
	if st.ID == 0 {
		return errNoState
	}
	if st.Index == 0 || st.Index < st.Whole {
		return errPartial
	}

	if err := s.recover(k.cfg.Self); err != nil {
		return err
	}
	s.vote.Commit = min(s.vote.Commit, s.current().Index) // the last entries may be lost
	return journal.AcceptSalvaged(k.journalDir())
}
