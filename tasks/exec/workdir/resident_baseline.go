package workdir

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/changes"
)

// area is a tree of files in which a resident process writes.
type area struct {
	stored string   // where the files are stored; for an overlay, only the upper layer, so the setup's size doesn't matter
	seen   string   // the path to the files as the process sees them
	lower  []string // the other layers of an overlay

	storedRoot, seenRoot *os.Root
	snapshot             *changes.Snapshot // the baseline state of stored

	apart string // a subdirectory that belongs to another area; may be empty

	arguments argumentCopies // skipped here, because the Resident manages them

	discard func(name string) // called for each new or changed file; may be nil
}

// baseline is the state of the files of a resident process before its first call.
type baseline struct {
	live        *changes.Live
	trustsTimes bool
	areas       []*area // all areas except the project's
}

func newBaseline(areas []*area, trustsTimes bool) (*baseline, error) {
	b := &baseline{live: changes.NewLive(), trustsTimes: trustsTimes, areas: areas}
	for _, a := range areas {
		if err := b.record(a, nil); err != nil {
			b.close()
			return nil, err
		}
	}
	return b, nil
}

// record opens an area and takes its snapshot. earlier, which may be nil, is passed on as
// changes.LiveDir.Earlier.
func (b *baseline) record(a *area, earlier *changes.Snapshot) (err error) {
	if a.storedRoot, err = os.OpenRoot(a.stored); err != nil {
		return err
	}
	if a.seenRoot, err = os.OpenRoot(a.seen); err != nil {
		return err
	}

	dir := changes.LiveDir{Root: a.storedRoot, TrustsTimes: b.trustsTimes, Skips: a.skips, Earlier: earlier}
	if a.seen != a.stored {
		dir.Overlay = a.seen
	}
	a.snapshot, err = b.live.Record(dir)
	return err
}

func (a *area) skips(name string) bool {
	base := path.Base(name)
	_, isArgument := a.arguments[base]
	return isArgument || name == a.apart || base == project.BytecodeCache
}

// look returns the changes since the last call of settle.
func (a *area) look() ([]changes.Change, error) { return a.snapshot.Compare(a.storedRoot) }

// settle returns the changes since its last call, and makes the current state the new baseline.
func (a *area) settle() ([]changes.Change, error) { return a.snapshot.Accept(a.storedRoot) }

// restore removes the files that are not in the baseline. It fails if another file has changed.
func (b *baseline) restore() error {
	for _, a := range b.areas {
		if err := a.restore(); err != nil {
			return err
		}
	}
	return nil
}

func (a *area) restore() error {
	found, err := a.look()
	if err != nil {
		return err
	}

	var sharedDirs []string
	for _, change := range found {
		if a.isSharedDir(change.Name) {
			sharedDirs = append(sharedDirs, change.Name)
		} else if err := a.undo(change); err != nil {
			return err
		}
	}
	if len(sharedDirs) == 0 {
		return nil
	}

	known := a.snapshot.Len()
	if err := a.snapshot.Record(a.storedRoot, sharedDirs); err != nil {
		return err
	}
	if a.snapshot.Len() == known {
		return nil
	}

	// Compare again, because the comparison didn't look inside the directories that were new.
	return a.restore()
}

// isSharedDir reports whether a seemingly changed directory is really one that all calls share.
// That happens if a call has recreated it, or if the overlay has copied it up from a lower layer.
func (a *area) isSharedDir(name string) bool {
	var mode fs.FileMode
	if a.snapshot.Has(name) {
		mode = a.snapshot.Mode(name)
	} else if below := statInLayers(a.lower, name); below != nil {
		mode = below.Mode()
	}
	if !mode.IsDir() {
		return false
	}

	st, err := a.storedRoot.Lstat(name)
	return err == nil && st.Mode() == mode && !a.hidesLower(name)
}

// undo removes an entry that a call has created. It returns an error if the call changed a shared
// file instead. In an overlay, that includes a new entry in the upper layer that overrides a file
// in a lower one.
func (a *area) undo(change changes.Change) error {
	if change.Kind == changes.Changed && a.snapshot.IsIntact(a.storedRoot, change.Name) {
		return nil
	}

	name := filepath.FromSlash(change.Name)
	if a.discard != nil && change.Kind != changes.Removed {
		a.discard(name)
	}

	if change.Kind != changes.Created || statInLayers(a.lower, name) != nil {
		return sharedFileChanged(name)
	}
	return a.seenRoot.RemoveAll(name)
}

// isRealDir reports whether a name leads to a directory, and through no link.
func (a *area) isRealDir(name string) bool {
	for ; name != "."; name = path.Dir(name) {
		if st, err := a.storedRoot.Lstat(name); err != nil || !st.IsDir() {
			return false
		}
	}
	return true
}

// hidesLower reports whether a directory of an overlay lacks a file from below, because it was removed and made again.
func (a *area) hidesLower(dir string) bool {
	for _, layer := range a.lower {
		entries, _ := os.ReadDir(filepath.Join(layer, dir)) // fails if this layer doesn't have the directory
		if len(entries) == 0 {
			continue
		}

		if _, err := a.seenRoot.Lstat(filepath.Join(dir, entries[0].Name())); err != nil {
			return true
		}
	}
	return false
}

// statInLayers returns the state of a file in the last layer that has it, or nil.
func statInLayers(layers []string, name string) fs.FileInfo {
	for _, layer := range slices.Backward(layers) {
		if st, err := os.Lstat(filepath.Join(layer, name)); err == nil {
			return st
		}
	}
	return nil
}

func sharedFileChanged(name string) error {
	return fmt.Errorf("the call changed %.80q, which all calls share", name)
}

func (b *baseline) close() {
	b.live.Close()
	for _, a := range b.areas {
		a.close()
	}
}

func (a *area) close() {
	for _, root := range []*os.Root{a.storedRoot, a.seenRoot} {
		if root != nil {
			root.Close()
		}
	}
}
