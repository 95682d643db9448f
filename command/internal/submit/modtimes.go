package submit

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/transfer"
)

// DatedFile is a regular file on this host that a task gets.
type DatedFile struct {
	Path        string
	ModTime     time.Time
	InDirectory bool // no flag names the file itself
}

// ProgramFile returns the file of -file or of -js @FILE, or "". That of -py or -node is among SentFiles.
func (o *Options) ProgramFile() string {
	if path, isFile := strings.CutPrefix(o.JS, "@"); isFile {
		return path
	}
	return o.file
}

// DatedFiles returns the files that a value of -in sends, without reading them. It leaves out those that it cannot find.
func (o *Options) DatedFiles(in transfer.InputFile) (files []DatedFile) {
	matches, _ := o.matches(&in, func(string) {})
	for _, match := range matches {
		switch st, err := os.Stat(match.Path); {
		case err != nil:
		case st.IsDir():
			files = append(files, o.datedFilesBelow(match)...)
		case st.Mode().IsRegular():
			files = append(files, DatedFile{Path: match.Path, ModTime: st.ModTime()})
		}
	}
	return files
}

// datedFilesBelow is DatedFiles for a directory.
func (o *Options) datedFilesBelow(dir transfer.InputFile) (files []DatedFile) {
	walk := o.filter().Open(omit.Dir{Path: dir.Path, Name: dir.Name})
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
			files = append(files, DatedFile{Path: path, ModTime: st.ModTime(), InDirectory: true})
		}
		return nil
	})
	return files
}
