package mapcmd

import (
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
)

// datedFile is a local regular file that a task receives, with its modification time.
type datedFile struct {
	Path        string
	ModTime     time.Time
	InDirectory bool // found inside a directory, and not given directly to a flag
}

// datedFiles returns the files that a value of -in sends, without reading them. It leaves out those that it cannot find.
func datedFiles(finder *taskbuild.Builder, in transfer.InputFile) (files []datedFile) {
	for _, match := range finder.Matches(in) {
		switch st, err := os.Stat(match.Path); {
		case err != nil:
		case st.IsDir():
			files = append(files, datedFilesBelow(finder.Filter, match)...)
		case st.Mode().IsRegular():
			files = append(files, datedFile{Path: match.Path, ModTime: st.ModTime()})
		}
	}
	return files
}

// datedFilesBelow returns the regular files below dir that filter doesn't exclude.
func datedFilesBelow(filter *omit.Filter, dir transfer.InputFile) (files []datedFile) {
	walk := filter.Open(omit.Dir{Path: dir.Path, Name: dir.Name})
	stat := os.Lstat
	if walk.CopiesLinks() {
		stat = os.Stat
	}

	fs.WalkDir(os.DirFS(dir.Path), ".", func(below string, entry fs.DirEntry, err error) error {
		if err != nil || below == "." {
			return nil
		}

		if walk.Omits(below) {
			if entry.IsDir() {
				return fs.SkipDir
			}
			return nil
		}

		path := filepath.Join(dir.Path, filepath.FromSlash(below))
		if st, err := stat(path); err == nil && st.Mode().IsRegular() {
			files = append(files, datedFile{Path: path, ModTime: st.ModTime(), InDirectory: true})
		}
		return nil
	})
	return files
}
