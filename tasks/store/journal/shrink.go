package journal

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"go.etcd.io/bbolt"
)

// shrinkInterval is the minimum time between two runs of shrink.
const shrinkInterval = time.Minute

// shrink compacts the database by copying it to a new file, because bbolt reuses free pages but
// never shortens its file. It does so only if three quarters of the file, and at least
// Config.shrinkBytes, are free. It does nothing on Windows, which cannot replace an open file.
func (w *writer) shrink() {
	if runtime.GOOS == "windows" || w.failed != nil || w.full != nil {
		return
	}
	mostlyFree := w.spare >= w.cfg.shrinkBytes && w.spare >= w.bytes*3/4
	if !mostlyFree || time.Since(w.shrunk) < shrinkInterval {
		return
	}

	w.shrunk = time.Now()
	if FreeBytes(w.cfg.Dir) < w.bytes-w.spare+w.cfg.MinFree {
		return
	}

	path := filepath.Join(w.cfg.Dir, dbFile)
	tmp := path + tmpSuffix
	err := createDB(tmp, func(db *bbolt.DB) error {
		return guarded(func() error { return bbolt.Compact(db, w.db, buildBytes) })
	})
	if err == nil {
		err = w.replaceDB(tmp, path)
	}
	if err != nil {
		os.Remove(tmp)
		w.cfg.log().Warn("journal: can't compact the database", "file", path, "error", err)
	}

	w.measure()
}

// replaceDB replaces the database by its copy. Readers wait meanwhile.
func (w *writer) replaceDB(tmp, path string) error {
	db, err := openDB(tmp, false)
	if err != nil {
		return err
	}

	if err := place(tmp, path); err != nil {
		db.Close()
		if _, serr := os.Stat(tmp); serr == nil {
			return err // the old database is still in place
		}
		w.fail(fmt.Errorf("compact the database: %w", syncError{err}))
		return err
	}

	w.view.Lock()
	old := w.db
	w.db = db
	w.view.Unlock()
	return old.Close()
}
