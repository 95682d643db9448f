package jobflags

import (
	"fmt"

	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdutil"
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

// typedInput is a value of -in or -setup-in, and the list of its flag.
type typedInput struct {
	list  *[]transfer.InputFile
	value string
}

// rereadInputs names the inputs, now that Relative is known. An error is a cmdutil.UsageError.
func (o *Files) rereadInputs() error {
	typed := o.typedInputs
	o.typedInputs = nil
	o.NamesFollow = false
	o.inputNames = nil
	o.Inputs = nil
	o.SetupInputs = nil

	for _, in := range typed {
		err := o.addInputTo(in.list, in.value)
		if err != nil && o.Relative {
			err = fmt.Errorf("the job was submitted with -relative: %w", err)
		}
		if err != nil {
			return cmdutil.UsageError{Err: err}
		}
	}
	return nil
}
