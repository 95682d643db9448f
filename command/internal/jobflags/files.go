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
	"github.com/scagent/scagent/tasks/store/tree"
)

// Files says which local files all tasks get, and how directories are packed.
type Files struct {
	ProjectOptions

	Inputs      []transfer.InputFile
	SetupInputs []transfer.InputFile
	FilesFollow bool // map packs more files for each input

	Relative    bool
	NamesFollow bool // retry learns only from the job whether it is Relative

	Exclude   []string
	links     string
	gitignore bool
	omit      *omit.Filter // see filter

	inputNames map[listedName]string // the paths, see addInputTo
}

// AddInput reads FILE[:NAME]. The last colon separates the two, unless a file has the whole text
// as its name. Without a NAME, or with an empty one, the file keeps its own. FILE is a pattern if
// there is no file of that name.
func (o *Files) AddInput(s string) error {
	return o.addInputTo(&o.Inputs, s)
}

// listedName is the name of a file in one of the lists of Files.
type listedName struct {
	list *[]transfer.InputFile
	name string
}

// addInputTo is AddInput for any list of files.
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

	if _, err := os.Lstat(in.Path); err != nil && tree.IsPattern(filepath.ToSlash(in.Path)) {
		in.Pattern = filepath.ToSlash(in.Path)
	}
	if o.HasProject() { // the builder knows where the project ends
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

// ownName returns the last element of a path, and for .. the name of that directory.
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

// FileSources returns where the files of -in, -setup-in and -file are on this host. Files that keep their relative paths, as those of
// -in {} do, are below the current directory. That directory also tells the jobs of one -name apart. Without
// files or a name it returns nil.
func (o *Job) FileSources() tasks.Sources {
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
