package transfer

import (
	"io/fs"
	"os"

	"github.com/scagent/scagent/tasks/store/tree"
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
		if st, err := os.Stat(in.Path); err == nil && st.IsDir() {
			dirs = append(dirs, inputDir{in.Path, st})
		}
	}
	return dirs
}

// checkInPlace returns an error if one of the directories has been moved, replaced or deleted.
func (dirs inputDirs) checkInPlace() error {
	for _, dir := range dirs {
		if err := tree.CheckInPlace(dir.path, dir.before); err != nil {
			return err
		}
	}
	return nil
}
