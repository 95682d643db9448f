package transfer

import (
	"errors"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/store/tree"
)

// WithoutDeletedFiles returns files, which may be nil, with the removal of those sent files that a directory or a pattern
// of again no longer has.
func WithoutDeletedFiles(files *api.RetryFiles, sent []api.SentFile, again []InputFile) *api.RetryFiles {
	if files == nil {
		return nil
	}

	own := *files
	own.Remove = append(own.Remove, FindDeleted(sent).Among(again)...)
	return &own
}

// DeletedFiles are files of a job that this host no longer has, sorted by path.
type DeletedFiles []api.SentFile

// FindDeleted looks for each sent file once.
func FindDeleted(sent []api.SentFile) DeletedFiles {
	deleted := slices.DeleteFunc(slices.Clone(sent), func(f api.SentFile) bool { return !isGone(&f) })
	slices.SortFunc(deleted, func(a, b api.SentFile) int { return strings.Compare(a.Path, b.Path) })
	return deleted
}

// Among returns the names of the files that the directories and patterns of inputs would send, if they still existed.
func (d DeletedFiles) Among(inputs []InputFile) (names []string) {
	if len(d) == 0 {
		return nil
	}

	for _, in := range inputs {
		dir, pattern := in.Path, ""
		if in.Pattern != "" {
			dir, pattern = SplitPattern(in.Pattern)
		}

		for below, f := range d.below(dir) {
			if pattern == "" && f.InTree || pattern != "" && tree.Matches(pattern, below) {
				names = append(names, f.Name)
			}
		}
	}
	return names
}

// below yields the files in a directory, with their paths from there.
func (d DeletedFiles) below(dir string) iter.Seq2[string, api.SentFile] {
	return func(yield func(string, api.SentFile) bool) {
		top, err := filepath.Abs(dir)
		if err != nil {
			return
		}
		prefix := strings.TrimSuffix(filepath.ToSlash(top), "/") + "/"

		first := sort.Search(len(d), func(i int) bool { return d[i].Path >= prefix })
		for _, f := range d[first:] {
			rest, isBelow := strings.CutPrefix(f.Path, prefix)
			if !isBelow || !yield(rest, f) {
				return
			}
		}
	}
}

// WasDeleted reports whether a file that was sent with its directory is gone from this host.
func WasDeleted(sent *api.SentFile) bool { return sent.InTree && isGone(sent) }

func isGone(sent *api.SentFile) bool {
	_, err := os.Lstat(filepath.FromSlash(sent.Path))
	return errors.Is(err, fs.ErrNotExist)
}

// Includes reports whether inputs has a file, or a directory above it.
func Includes(inputs []InputFile, file string) bool {
	return slices.ContainsFunc(inputs, func(in InputFile) bool {
		at, _ := filepath.Abs(in.Path) // without it, the file counts as not sent
		below, err := filepath.Rel(at, filepath.FromSlash(file))
		return err == nil && filepath.IsLocal(below)
	})
}
