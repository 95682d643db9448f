package backup

import (
	"archive/tar"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/scagent/scagent/agent/internal/keeper"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/journal"
)

// TempDir is the subdirectory of the state directory that holds copies of the journals while a
// backup is in progress.
const TempDir = "backup-tmp"

// ReplicaDir is the subdirectory of the state directory that holds a keeper's copy of the pool's
// jobs.
const ReplicaDir = "pool"

// keyFile is written last, so an archive without it is known to be truncated.
const keyFile = "node.key"

// settingsFiles lists the optional files with the agent's identity and settings. "host" is included
// so that an agent started from the backup looks for the original agent before it runs the queue.
var settingsFiles = []string{
	"boot", "owner.json", "host", "names.json", "settings.json", "peers.json", "schedules.json",
	"secret", "removals.json", "keepers.json", "keepers-ended.json", "api-token",
}

// Source is the state of a running agent.
type Source struct {
	StateDir string
	Node     string
	Journal  *journal.Journal
	Blobs    *blob.Store
	Keeper   *keeper.Keeper // nil if the agent can't be a keeper
}

// WriteTar writes a consistent snapshot of the agent's state as a tar archive. Jobs aren't delayed
// if w is slow.
func (s Source) WriteTar(ctx context.Context, w io.Writer) error {
	parent := filepath.Join(s.StateDir, TempDir)
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return err
	}
	temp, err := os.MkdirTemp(parent, "")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)

	a := &archive{tar: tar.NewWriter(w), stateDir: s.StateDir}
	defer a.close()

	if s.Keeper != nil {
		a.replica, err = s.Keeper.BeginBackup(ctx, filepath.Join(temp, ReplicaDir), master.BackupMark())
		if err != nil {
			return err
		}
	}

	// Begin the blob snapshot first, so that it includes every blob that the copied records refer
	// to.
	a.blobs = s.Blobs.Snapshot()

	if err := s.Journal.Snapshot(filepath.Join(temp, "journal", s.Node), a.openSpools, master.BackupMark()); err != nil {
		return err
	}
	return a.write(temp)
}

// archive is a backup that is being sent.
type archive struct {
	tar      *tar.Writer
	stateDir string
	blobs    *blob.Snapshot
	spools   []*os.File     // kept open, because a spool is deleted once its result is acknowledged
	replica  *keeper.Backup // nil unless the agent is a keeper
}

func (a *archive) openSpools() error {
	dir := filepath.Join(a.stateDir, "spools")
	entries, err := os.ReadDir(dir)
	if err != nil {
		return unlessMissing(err)
	}

	for _, e := range entries {
		f, err := os.Open(filepath.Join(dir, e.Name()))
		if err == nil {
			a.spools = append(a.spools, f)
		} else if unlessMissing(err) != nil {
			return err
		}
	}
	return nil
}

func (a *archive) close() {
	if a.blobs != nil {
		a.blobs.Close()
	}
	if a.replica != nil {
		a.replica.Blobs.Close()
	}
	for _, f := range a.spools {
		f.Close()
	}
}

// write adds all files to the archive. temp is the directory with the copies of the journals.
func (a *archive) write(temp string) error {
	blobFiles := a.sealBlobs()
	for _, name := range settingsFiles {
		if err := a.add(a.stateDir, name); unlessMissing(err) != nil {
			return err
		}
	}

	if err := a.addTree(temp); err != nil {
		return err
	}

	for _, f := range a.spools {
		if err := a.addOpen(f, path.Join("spools", filepath.Base(f.Name()))); err != nil {
			return err
		}
	}

	for _, name := range blobFiles {
		if err := a.add(a.stateDir, name); unlessMissing(err) != nil {
			return err
		}
	}
	if err := a.checkBlobs(); err != nil {
		return err
	}

	if err := a.add(a.stateDir, keyFile); err != nil {
		return err
	}
	return a.tar.Close()
}

// sealBlobs finishes the blob snapshots, and returns the paths of their files relative to the state
// directory.
func (a *archive) sealBlobs() (names []string) {
	for _, file := range a.blobs.Seal() {
		names = append(names, path.Join("blobs", filepath.Base(file)))
	}

	if a.replica != nil {
		for _, file := range a.replica.Blobs.Seal() {
			names = append(names, path.Join(ReplicaDir, "blobs", filepath.Base(file)))
		}
	}
	return names
}

// checkBlobs returns an error if a needed blob may have been deleted before it was sent.
func (a *archive) checkBlobs() error {
	if err := a.blobs.Err(); err != nil || a.replica == nil {
		return err
	}
	return a.replica.Err()
}

func (a *archive) addTree(dir string) error {
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		return a.add(dir, name)
	})
}

func (a *archive) add(dir, name string) error {
	f, err := os.Open(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	defer f.Close()
	return a.addOpen(f, name)
}

func (a *archive) addOpen(f *os.File, name string) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}

	header := &tar.Header{Name: name, Mode: 0o600, Size: info.Size(), ModTime: info.ModTime(), Format: tar.FormatPAX}
	if err := a.tar.WriteHeader(header); err != nil {
		return err
	}

	_, err = io.CopyN(a.tar, f, info.Size()) // the spool of a running task may grow
	return err
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
