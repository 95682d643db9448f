package submit

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// keepPath gives an input its path as its name. A pattern gets the directory of its matches.
func keepPath(in *transfer.InputFile) error {
	if !StaysInside(in.Path) {
		return fmt.Errorf("-relative needs a relative path inside this directory; run from a directory above the file, or name it with %s",
			tasks.QuoteWord(tasks.Shorten(in.Path, 80)+":NAME"))
	}

	in.Name = in.Path
	if in.Pattern != "" {
		in.Name, _ = SplitPattern(in.Pattern)
	}
	return nil
}

// typedInput is a value of -in or -setup-in, and the list of its flag.
type typedInput struct {
	list  *[]transfer.InputFile
	value string
}

// rereadInputs names the inputs, now that Relative is known. An error is a cmdutil.UsageError.
func (o *Options) rereadInputs() error {
	typed := o.typedInputs
	o.typedInputs = nil
	o.NamesFollow = false
	o.inputNames = nil
	o.Inputs = nil
	o.Setup.Inputs = nil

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

// withoutNested removes the files that travel anyway, within a directory of the list. A rule of make may depend on both.
func (o *Options) withoutNested(files []transfer.InputFile) []transfer.InputFile {
	byName := map[string]transfer.InputFile{}
	for _, f := range files {
		byName[f.Name] = f
	}

	return slices.DeleteFunc(files, func(f transfer.InputFile) bool {
		if _, err := os.Lstat(f.Path); err != nil { // Pack reports it
			return false
		}

		for name := f.Name; name != "."; name = path.Dir(name) {
			dir, isSent := byName[path.Dir(name)]
			isWithin := isSent && o.sourceWithin(dir, f.Name) == filepath.Clean(f.Path)
			if isWithin && !linksOutOf(dir, f) {
				return true
			}
		}
		return false
	})
}

// IsShared reports whether all tasks of map get a file anyway, under the same name.
func (o *Options) IsShared(f transfer.InputFile) bool {
	if _, err := os.Lstat(f.Path); err != nil {
		return false
	}

	source := filepath.Clean(f.Path)
	return slices.ContainsFunc(o.Inputs, func(in transfer.InputFile) bool {
		if in.Name == f.Name {
			return filepath.Clean(in.Path) == source
		}
		return o.sourceWithin(in, f.Name) == source
	})
}

// sourceWithin returns the path here from which a directory of -in would send a name of the work directory. It returns
// "" if the name is not below the directory, or is left out.
func (o *Options) sourceWithin(dir transfer.InputFile, name string) string {
	below, isBelow := strings.CutPrefix(name, dir.Name+"/")
	if !isBelow && dir.Name != "." {
		return ""
	}
	if o.omits(dir, below) {
		return ""
	}
	return filepath.Join(dir.Path, filepath.FromSlash(below))
}

// AddOutputDirs gives a task of -relative the missing directories above its outputs, and returns them. They travel as
// inputs, which workers of all releases understand.
func (o *Options) AddOutputDirs(t *tasks.Task) (added []transfer.InputFile) {
	if !o.Relative {
		return nil
	}

	t.Inputs = slices.Clip(t.Inputs) // the tasks of map share the array
	for _, pattern := range t.CollectedOutputs() {
		dir, _ := SplitPattern(path.Clean(pattern))
		dir = path.Clean(dir)
		if dir == "." || o.getsDir(t, dir) {
			continue
		}

		t.Inputs = append(t.Inputs, tasks.Input{Name: dir, Mode: uint32(fs.ModeDir | tree.ParentMode)})
		added = append(added, transfer.InputFile{Name: dir})
	}
	return added
}

// getsDir reports whether the inputs of a task make a directory in the work directory.
func (o *Options) getsDir(t *tasks.Task, dir string) bool {
	isWithin := func(name string) bool { return strings.HasPrefix(name+"/", dir+"/") }
	if slices.ContainsFunc(t.Inputs, func(in tasks.Input) bool { return isWithin(in.Name) }) {
		return true
	}

	return slices.ContainsFunc(o.SentFiles(), func(in transfer.InputFile) bool {
		if isWithin(in.Name) {
			return true
		}

		source := o.sourceWithin(in, dir)
		return source != "" && transfer.IsDir(transfer.InputFile{Path: source})
	})
}
