package jobflags

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/uploaded"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Files says which local files all tasks get, and how directories are packed.
type Files struct {
	ProjectOptions

	Inputs      []transfer.InputFile
	SetupInputs []transfer.InputFile
	FilesFollow bool // map will upload further files for each input

	Relative    bool
	NamesFollow bool // set by retry, which learns Relative only later, from the job

	Exclude   []string
	links     string
	gitignore bool
	omit      *omit.Filter // cached by the filter method

	inputNames map[listedName]string // the local path behind each name, to detect duplicates
}

// AddInput parses an -in value, FILE[:NAME], and adds it to Inputs. It splits s at the last colon,
// unless all of s is the name of an existing file. If NAME is missing or empty, the file keeps its
// own name. FILE is treated as a glob if no file has that name.
func (o *Files) AddInput(s string) error {
	return o.addInputTo(&o.Inputs, s)
}

// listedName identifies an uploaded file by its name and its list, which is Files.Inputs or
// Files.SetupInputs.
type listedName struct {
	list *[]transfer.InputFile
	name string
}

// addInputTo parses FILE[:NAME] as described at AddInput, and appends the file to list.
func (o *Files) addInputTo(list *[]transfer.InputFile, s string) error {
	in := transfer.InputFile{Path: s}
	if i := strings.LastIndexByte(s, ':'); i >= len(filepath.VolumeName(s)) {
		if _, err := os.Lstat(s); err != nil {
			in.Path = s[:i]
			in.Name = s[i+1:]
		}
	}
	if in.Path == "" {
		return errors.New("expected FILE or FILE:NAME")
	}

	if _, err := os.Lstat(in.Path); err != nil && filetree.IsPattern(filepath.ToSlash(in.Path)) {
		in.Pattern = filepath.ToSlash(in.Path)
	}
	if o.HasProject() { // the builder checks later that the name is inside the project
		in.Name = cmp.Or(in.Name, pathAsName(&in))
		*list = append(*list, in)
		return nil
	}

	if o.Relative && in.Name == "" {
		if err := keepPath(&in); err != nil {
			return err
		}
	}
	if in.Pattern == "" {
		in.Name = path.Clean(filepath.ToSlash(cmp.Or(in.Name, ownName(in.Path))))
	}

	if path.Clean(in.Name) == "." {
		in.Name = "."
	} else if err := tasks.CheckPath(in.Name); err != nil {
		return err
	}

	listed := listedName{list, in.Name}
	mayRepeat := in.Pattern != "" || o.Relative || o.NamesFollow // the builder rejects different files with one name
	if other, isTaken := o.inputNames[listed]; isTaken && !mayRepeat && other != filepath.Clean(in.Path) {
		return fmt.Errorf("two files would be uploaded as %q; hint: rename one of them with FILE:NAME", in.Name)
	}

	if o.inputNames == nil {
		o.inputNames = map[listedName]string{}
	}
	o.inputNames[listed] = filepath.Clean(in.Path)
	*list = append(*list, in)
	return nil
}

// ownName returns the last element of a path. If that is "..", it returns the directory's real
// name.
func ownName(file string) string {
	if abs, err := filepath.Abs(file); err == nil && filepath.Base(file) == ".." {
		file = abs
	}
	return filepath.Base(file)
}

// SentFiles returns the files of -in and -setup-in that all tasks find in their work directories.
func (o *Files) SentFiles() []transfer.InputFile {
	return slices.Concat(o.SetupInputs, o.Inputs)
}

// IsSent reports whether the task was sent a file with that name.
func IsSent(word string, sent []transfer.InputFile) bool {
	return slices.ContainsFunc(sent, func(in transfer.InputFile) bool { return in.Name == path.Clean(word) })
}

// FileSources returns the local paths of the -in, -setup-in and -file files. Files that keep their
// relative paths, as with -in {}, are covered by a single entry for the current directory. That
// entry also distinguishes jobs with the same -name. It returns nil if the job has neither files
// nor a name.
func (o *Job) FileSources() uploaded.Sources {
	if len(o.Flags.Given("in", "setup-in", "name")) == 0 && len(o.SentFiles()) == 0 && o.Script == "" {
		return nil
	}

	files := []transfer.InputFile{{Path: ".", Name: "."}}
	if o.located != nil {
		files[0].Path = o.located.Path
	}
	for _, in := range o.SentFiles() {
		if filepath.ToSlash(filepath.Clean(in.Path)) != in.Name {
			files = append(files, in)
		}
	}
	if o.Script != "" {
		files = append(files, transfer.InputFile{Path: o.Script, Name: filepath.Base(o.Script)})
	}
	return transfer.NamedSources(files)
}
