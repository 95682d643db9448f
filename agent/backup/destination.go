package backup

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/syntax/filename"
)

// CheckDestination returns an error unless dir is missing or empty, and outside the state directory.
func CheckDestination(dir, stateDir string) error {
	if isInside(dir, stateDir) {
		return fmt.Errorf("%s is inside the state directory %s; hint: choose a directory outside it", dir, stateDir)
	}

	entries, err := os.ReadDir(dir)
	if len(entries) > 0 {
		return fmt.Errorf("%s isn't empty; hint: choose a new or empty directory", dir)
	}
	return unlessMissing(err)
}

// isInside reports whether dir, which need not exist, is top or lies below it.
func isInside(dir, top string) bool {
	resolved, err := filetree.RealPath(dir)
	if err != nil {
		parent := filepath.Dir(dir)
		return parent != dir && isInside(parent, top)
	}

	top, _ = filetree.RealPath(top) // empty after an error, and nothing is within that
	return filename.WithinOnHost(resolved, top)
}

// Unpack extracts an archive from WriteTar into dir, which must have passed CheckDestination. It
// marks dir with the file home.IncompleteBackup until all files are on disk, and leaves that marker
// in place after an error.
//
// The directory gets mode 0700. If a root agent later starts from it, the agent lets tasks traverse
// it, as with any state directory.
func Unpack(archive io.Reader, dir string) error {
	if err := home.MakeStateDir(dir); err != nil {
		return err
	}
	if err := os.Chmod(dir, 0o700); err != nil {
		return err
	}

	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()

	if err := create(root, home.IncompleteBackup, strings.NewReader("This backup has not finished.\n")); err != nil {
		return err
	}
	if err := fsutil.SyncDir(dir); err != nil {
		return err
	}

	if err := unpackFiles(tar.NewReader(archive), root); err != nil {
		return fmt.Errorf("the backup in %s is incomplete: %w; hint: remove it and try again", dir, err)
	}

	if err := root.Remove(home.IncompleteBackup); err != nil {
		return err
	}
	return fsutil.SyncDir(dir)
}

// unpackFiles writes and syncs all files.
func unpackFiles(archive *tar.Reader, root *os.Root) error {
	var written []string
	for {
		header, err := archive.Next()
		if err == nil {
			err = create(root, header.Name, archive)
		}
		if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) {
			return errors.New("the agent stopped sending data (see its log)")
		}
		if err != nil {
			return err
		}

		// Preserve modification times, because the agent compares the time of its settings file
		// with the time of its secret.
		if err := root.Chtimes(header.Name, header.ModTime, header.ModTime); err != nil {
			return err
		}

		written = append(written, filepath.Join(root.Name(), header.Name))
		if header.Name == keyFile {
			return fsutil.SyncWithParents(written)
		}
	}
}

func create(root *os.Root, name string, contents io.Reader) error {
	if err := root.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}

	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}

	if _, err := io.Copy(f, contents); err != nil {
		f.Close()
		return err
	}
	return f.Close()
}
