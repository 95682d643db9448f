package transfer

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
)

// WithoutDeletedFiles returns a copy of files that also removes, for a retry, the sent files that
// have since been deleted locally. It considers only files that are covered by again, the inputs
// being uploaded again. It returns nil if files is nil.
func WithoutDeletedFiles(files *api.RetryFiles, sent []api.SentFile, again []InputFile) *api.RetryFiles {
	if files == nil {
		return nil
	}

	own := *files
	for _, f := range sent {
		if WasDeleted(&f) && Includes(again, f.Path) {
			own.Remove = append(own.Remove, f.Name)
		}
	}
	return &own
}

// WasDeleted reports whether a file that was sent with its directory is gone from this host.
func WasDeleted(sent *api.SentFile) bool {
	_, err := os.Lstat(filepath.FromSlash(sent.Path))
	return sent.InTree && errors.Is(err, fs.ErrNotExist)
}

// Includes reports whether file is one of the inputs, or is inside one of them.
func Includes(inputs []InputFile, file string) bool {
	return slices.ContainsFunc(inputs, func(in InputFile) bool {
		at, _ := filepath.Abs(in.Path) // if this fails, the input doesn't match
		below, err := filepath.Rel(at, filepath.FromSlash(file))
		return err == nil && filepath.IsLocal(below)
	})
}
