package keeper

import (
	"errors"
	"path/filepath"

	"github.com/scagent/scagent/tasks/store/journal"
)

// errSalvaged is the fault of a salvaged replica, which may lack records although its log looks
// complete. A leader repairs it by sending a new copy. The replica is used only if this host is the
// only keeper, or Recover makes it so.

var errSalvaged = errors.New(reasonSalvaged)

var errPartial = errors.New("this host has only some of the jobs, because it was still receiving them; hint: run this on another keeper")

// journalDir returns the directory of the records.
func (k *Keeper) journalDir() string { return filepath.Join(k.cfg.Dir, "journal", Name) }

// openStored opens the existing replica at startup. aside is the result of prepareAside. The caller
// holds k.changing.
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

// prepareSalvaged recovers a salvaged replica if this host is the only keeper. Otherwise it returns
// errSalvaged.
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
	s.vote.Commit = new(min(s.vote.GetCommit(), s.current().Index)) // the last entries may be lost
	return journal.AcceptSalvaged(k.journalDir())
}
