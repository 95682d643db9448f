package journal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks/store/fsutil"
)

// salvagedFile marks a journal that may lack records. Its text says why.
const salvagedFile = "salvaged"

const (
	textOfSalvage = "scagent journal salvage has rebuilt this journal, so it may lack records.\n"
	textOfBackup  = "scagent journal backup has copied this journal, so it may lack later records.\n"
)

// MarkBackup marks the journal copy in dir as a backup, which may lack later records. WasSalvaged
// and IsBackup then return true until AcceptSalvaged is called.
func MarkBackup(dir string) error {
	return writeFile(filepath.Join(dir, salvagedFile), []byte(textOfBackup))
}

// IsBackup reports whether MarkBackup has marked the journal in dir.
func IsBackup(dir string) bool {
	text, _ := os.ReadFile(filepath.Join(dir, salvagedFile)) // most journals have no mark
	return string(text) == textOfBackup
}

// markSalvaged marks the journal in dir as salvaged. Call it before building the new database, so
// that a crash can't leave a salvaged database unmarked.
func markSalvaged(dir string) error {
	if IsBackup(dir) {
		return nil
	}

	if err := writeFile(filepath.Join(dir, salvagedFile), []byte(textOfSalvage)); err != nil {
		return err
	}
	return fsutil.SyncDirStrict(dir)
}

// WasSalvaged reports whether Salvage has rebuilt a journal, or MarkBackup has marked it, since the
// last AcceptSalvaged. It may then lack records.
func WasSalvaged(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, salvagedFile))
	return err == nil
}

// AcceptSalvaged records that the owner of a journal goes on without the records that Salvage has lost.
func AcceptSalvaged(dir string) error {
	err := os.Remove(filepath.Join(dir, salvagedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return fsutil.SyncDirStrict(dir)
}

// DamageIn returns the description of the damage in an error, without the advice. It returns "" for other errors.
func DamageIn(err error) string {
	var d damaged
	if !errors.As(err, &d) {
		return ""
	}
	return string(d)
}
