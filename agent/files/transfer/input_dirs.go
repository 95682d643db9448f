package transfer

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// inputDir is a directory of -in, with its state before it was read.
type inputDir struct {
	path   string
	before fs.FileInfo
}

type inputDirs []inputDir

// statDirs returns the directories among files.
func statDirs(files []InputFile) (dirs inputDirs) {
	for _, in := range files {
		if st, err := filetree.StatBefore(in.Path); err == nil && st.IsDir() {
			dirs = append(dirs, inputDir{in.Path, st})
		}
	}
	return dirs
}

// checkSource returns an error if a file is missing or has been replaced because its -in directory
// was moved, replaced or deleted. Large files need this check, because they are opened long after
// they were listed.
func (dirs inputDirs) checkSource(file string, listed fs.FileInfo) error {
	if now, err := os.Stat(file); err == nil && changes.StampOf(listed).LooksLikeSameFile(changes.StampOf(now)) {
		return nil
	}

	return dirs.checkAround(file)
}

// checkAround returns an error if a directory that contains file was moved, replaced or deleted.
func (dirs inputDirs) checkAround(file string) error {
	for _, dir := range dirs {
		if below, err := filepath.Rel(dir.path, file); err != nil || !filepath.IsLocal(below) {
			continue
		}
		if err := filetree.CheckInPlace(dir.path, dir.before); err != nil {
			return err
		}
	}
	return nil
}
