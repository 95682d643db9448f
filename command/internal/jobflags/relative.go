package jobflags

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// keepPath names an input after its relative path, as -relative asks. A glob is named after the
// directory that contains its matches.
func keepPath(in *transfer.InputFile) error {
	if !StaysInside(in.Path) {
		return fmt.Errorf("-relative needs a relative path inside the current directory; hint: run from a directory above the file, or name it with %s",
			tasks.QuoteWord(phrase.Shorten(in.Path, 80)+":NAME"))
	}

	in.Name = pathAsName(in)
	return nil
}

func pathAsName(in *transfer.InputFile) string {
	if in.Pattern == "" {
		return filepath.ToSlash(in.Path)
	}

	dir, _ := transfer.SplitPattern(in.Pattern)
	return cmp.Or(dir, ".")
}
