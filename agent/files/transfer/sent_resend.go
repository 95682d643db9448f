package transfer

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
)

// WithoutDeletedFiles returns files, which may be nil, with the removal of those sent files that a directory of again no
// longer has.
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

// Includes reports whether inputs has a file, or a directory above it.
func Includes(inputs []InputFile, file string) bool {
	return slices.ContainsFunc(inputs, func(in InputFile) bool {
		at, _ := filepath.Abs(in.Path) // without it, the file counts as not sent
		below, err := filepath.Rel(at, filepath.FromSlash(file))
		return err == nil && filepath.IsLocal(below)
	})
}
