package jobflags

import (
	"fmt"

	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
)

// keepPath gives an input its path as its name. A pattern gets the directory of its matches.
func keepPath(in *transfer.InputFile) error {
	if !StaysInside(in.Path) {
		return fmt.Errorf("-relative needs a relative path inside this directory; run from a directory above the file, or name it with %s",
			tasks.QuoteWord(tasks.Shorten(in.Path, 80)+":NAME"))
	}

	in.Name = in.Path
	if in.Pattern != "" {
		in.Name, _ = transfer.SplitPattern(in.Pattern)
	}
	return nil
}
