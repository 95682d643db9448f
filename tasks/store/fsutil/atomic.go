package fsutil

import (
	"errors"
	"os"
	"path/filepath"
)

// WriteOptions adapt the steps of WriteAtomically.
type WriteOptions struct {
	// Temp is the path of the file until it is complete. Default: a unique name beside the file, which allows
	// concurrent writers.
	Temp string
	// Prepare may change the mode or the owner before the file gets its name. Default: the mode is 0600.
	Prepare func(*os.File) error
	// Sync makes the contents durable. Default: File.Sync.
	Sync func(*os.File) error
}

// WriteAtomically creates or replaces a file. After an error or a power failure, the file has either its old contents or
// all of b. The replacement is durable only after SyncDir.
func WriteAtomically(path string, b []byte, o WriteOptions) error {
	f, err := o.create(filepath.Dir(path))
	if err != nil {
		return err
	}

	err = o.fill(f, b)
	err = errors.Join(err, f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}

	if err != nil {
		os.Remove(f.Name())
	}
	return err
}

func (o WriteOptions) create(dir string) (*os.File, error) {
	if o.Temp == "" {
		return os.CreateTemp(dir, ".new-")
	}
	return os.OpenFile(o.Temp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
}

func (o WriteOptions) fill(f *os.File, b []byte) error {
	if _, err := f.Write(b); err != nil {
		return err
	}

	if o.Prepare != nil {
		if err := o.Prepare(f); err != nil {
			return err
		}
	}

	if o.Sync != nil {
		return o.Sync(f)
	}
	return f.Sync()
}
