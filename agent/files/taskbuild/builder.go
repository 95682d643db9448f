package taskbuild

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
)

// Shared is the part of a job that is the same for all its tasks.
type Shared struct {
	// Task has all that needs no local file. The builder changes nothing that it points to.
	Task tasks.Task

	// The local files. Read replaces the patterns by their matches, and adds Code to Files unless it travels with them.
	Files      []transfer.InputFile
	SetupFiles []transfer.InputFile
	Script     string // the path of the file that a task of the kind File runs
	Code       string // the path of the file of Task.Callee

	// Project sends the directory of Task.Project. Names and patterns then begin where the task starts. It may be nil.
	Project *Project

	// Standard input comes from a file or from a reader. With StreamsStdin, an open file may still be read while the task runs.
	StdinFile    string
	Stdin        io.Reader
	StreamsStdin bool

	Filter   *omit.Filter // selects the files in directories
	Relative bool         // files keep their paths, so one may lie within another, and outputs get their directories
	ByHash   bool         // no shared file travels inside a task

	// IsList says that there are many tasks, so they get the shared contents by their hashes.
	IsList bool

	// HasKeys says that results are stored under keys, which depend on which files are in the tree.
	HasKeys bool

	// Sum makes Read give the task placeholders for the files, until UploadDescribed. It may be nil.
	Sum transfer.SumOfFile
	// OutsideLink is that of transfer.Packer, also for Describe.
	OutsideLink func(path string)

	// What items bring. The setup must not depend on it.
	ItemsHaveFiles bool
	ItemVariables  []string // sorted
	// SetupIsFinal says that Task.Setup itself decides which files it sees.
	SetupIsFinal bool

	// OutDir is the directory for results on this host. If it is empty, tasks record no places.
	OutDir string
	// Detached tasks record the sources of their inputs, so that a fetch keeps later edits. A follower has Item.Sent.
	Detached bool

	// The Go API was released with these differences.
	StrictNames        bool // a name must not occur twice, even for the same file
	NumbersOnlyOutputs bool // temporary files and checkpoints get no directory for each item
	RecordsOnlyShared  bool // the sources of the files of items are not recorded

	// Terms are the caller's words for some of these fields, such as "-in". They begin errors, unless they are empty.
	Terms struct{ Files, SetupFiles, Script, Code, Stdin, Gitignore string }
	// Note gets warnings.
	Note func(string)
}

// Builder makes the tasks of one job. Only one goroutine may use it.
type Builder struct {
	// Task has the shared contents after Read and Upload. A caller may then change other fields for later items.
	Shared

	// Sent has the sources of the shared files, after Read.
	Sent *tasks.Sent

	// Listing has the files of the Project, after Read.
	Listing *projectdir.Listing
	located *tasks.Project  // before the first scan
	parts   []tasks.Input   // until Upload
	covers  map[string]bool // see RenewCovers

	packer *transfer.Packer // of the shared contents; it keeps pointers into Task
	store  transfer.Store

	// The inputs of the task itself, without those of its setup, for an item that must pack them again.
	givenInputs []tasks.Input
	givenTree   *tasks.Content
	taskFiles   []transfer.InputFile

	namedRepositories map[string]bool // see findNamedRepositories
	setupHasFiles     bool            // see SetupHasSharedFiles
}

// maxRepeatedBytes limits the shared contents inside each task of a list. So few bytes cost less than a request for them.
const maxRepeatedBytes = 1 << 10

// New returns a builder. It reads no file.
func New(s Shared) *Builder {
	b := &Builder{Shared: s, Sent: &tasks.Sent{}, packer: transfer.NewPacker(s.Note)}
	b.packer.Describe = s.Sum
	b.packer.OutsideLink = s.OutsideLink
	if s.IsList {
		b.packer.InlineLeft = maxRepeatedBytes
		b.packer.JoinsSmallFiles = !s.HasKeys && s.Task.Setup == nil && s.Task.Callee == nil // these have keys too
	}

	b.Task.Inputs = slices.Clip(s.Task.Inputs)
	b.Task.Setup = copyOf(s.Task.Setup)
	b.Task.Callee = copyOf(s.Task.Callee)
	return b
}

// copyOf returns a shallow copy, or nil for nil.
func copyOf[T any](p *T) *T {
	if p == nil {
		return nil
	}

	own := *p
	return &own
}

// Clone returns a builder for Outline and Matches in another goroutine. Its searches cause no warnings.
func (b *Builder) Clone() *Builder {
	own := *b
	own.Filter = b.Filter.Clone()
	own.Note = func(string) {}
	return &own
}

// Read adds the shared files to Task. It sends nothing, and leaves large contents to Upload.
func (b *Builder) Read() error {
	t := &b.Task
	if err := b.readScript(); err != nil {
		return about(b.Terms.Script, err)
	}
	if err := packStdinFile(b.packer, t, b.StdinFile); err != nil {
		return about(b.Terms.Stdin, err)
	}

	begun := time.Now()
	if err := b.readFiles(); err != nil {
		return err
	}
	b.Filter.Report(b.Note, b.Terms.Gitignore)

	sources := b.sharedFiles()
	if b.Script != "" {
		sources = append(sources, transfer.InputFile{Path: b.Script, Name: t.Name})
	}
	b.Sent = transfer.SentFrom(begun, sources)
	if b.Detached {
		b.RecordSources(t)
	}

	if f, isFile := b.Stdin.(*os.File); isFile && b.StreamsStdin {
		return b.packer.PackStdin(f, t)
	}
	return packStdin(b.packer, t, b.Stdin)
}

// readFiles packs Files, SetupFiles and Code.
func (b *Builder) readFiles() (err error) {
	if b.ByHash {
		left := b.packer.InlineLeft
		b.packer.InlineLeft = 0
		defer func() { b.packer.InlineLeft = left }()
	}

	if b.SetupFiles, err = b.Expand(b.SetupFiles); err != nil {
		return about(b.Terms.SetupFiles, err)
	}
	if err := b.readProject(); err != nil {
		return err
	}
	if b.Files, err = b.Expand(b.Files); err != nil {
		return about(b.Terms.Files, err)
	}
	b.Files = slices.DeleteFunc(b.Files, b.isInProject)

	code, err := b.placeCode()
	if err != nil {
		return about(b.Terms.Code, err)
	}

	// Neither an edit of the function nor another output may need a new setup.
	t := &b.Task
	dirs := b.missingOutputDirs(t)
	if err := b.readSetup(b.ItemsHaveFiles || len(code)+len(dirs) > 0); err != nil {
		return err
	}

	b.Files = slices.Concat(b.Files, code)
	b.taskFiles = b.Files
	if b.setupHasFiles {
		b.taskFiles = code
	}
	b.givenInputs = t.Inputs
	b.givenTree = t.Tree

	addDirs(t, dirs)
	return about(b.Terms.Files, b.pack(b.packer, transfer.FilesOfTask(t), b.taskFiles))
}

// sharedFiles returns the files that all tasks find in their work directories.
func (b *Builder) sharedFiles() []transfer.InputFile { return slices.Concat(b.SetupFiles, b.Files) }

// pack adds files and directories to a task or a setup.
func (b *Builder) pack(p *transfer.Packer, into transfer.Files, all []transfer.InputFile) error {
	*into.Inputs = slices.Clip(*into.Inputs) // other tasks may share the array
	return p.PackInputs(into, all, b.selectionOf(all))
}

func (b *Builder) selectionOf(all []transfer.InputFile) transfer.Selection {
	return transfer.Selection{Filter: b.Filter, Skip: b.travelsApart(all)}
}

// packStdinFile does nothing for an empty path.
func packStdinFile(p *transfer.Packer, t *tasks.Task, path string) error {
	if path == "" {
		return nil
	}

	t.Stdin = &tasks.Content{}
	_, err := p.PackFile(path, t.Stdin)
	return err
}

// packStdin does nothing for nil.
func packStdin(p *transfer.Packer, t *tasks.Task, r io.Reader) error {
	if r == nil {
		return nil
	}

	t.Stdin = &tasks.Content{}
	return p.PackReader("standard input", r, t.Stdin)
}

// about begins an error, which may be nil, with one of the Terms.
func about(term string, err error) error {
	if err == nil || term == "" {
		return err
	}

	if file, ok := err.(*fs.PathError); ok && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)) {
		err = unreadableError{file}
	}
	return fmt.Errorf("%s: %w", term, err)
}

// unreadableError describes the error of a file without the name of the system call.
type unreadableError struct{ file *fs.PathError }

func (e unreadableError) Error() string {
	return fmt.Sprintf("can't read %s: %v", e.file.Path, e.file.Err)
}
func (e unreadableError) Unwrap() error { return e.file }
