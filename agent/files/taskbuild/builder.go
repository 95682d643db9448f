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
	// Task is the template for every task, with everything that doesn't depend on local files. The
	// Builder doesn't modify the data that it points to.
	Task tasks.Task

	// The local files to upload. Read replaces patterns with their matches, and adds Code to Files
	// unless they already include it.
	Files      []transfer.InputFile
	SetupFiles []transfer.InputFile
	Script     string // the path of the file that a task of the kind File runs
	Code       string // the path of the file that defines Task.Callee

	// Project, if not nil, uploads the directory of Task.Project. Names and patterns are then
	// relative to the directory in which the task starts.
	Project *Project

	// Standard input comes from StdinFile or Stdin. If StreamsStdin is set and Stdin is an
	// *os.File, it may still be read while the task runs.
	StdinFile    string
	Stdin        io.Reader
	StreamsStdin bool

	Filter   *omit.Filter // selects the files in directories
	Relative bool         // files keep their paths, so they may nest, and output directories are created
	ByHash   bool         // upload every shared file, instead of embedding small ones in the task

	// IsList says that the job has many tasks, so they refer to shared contents by hash instead of
	// each embedding a copy.
	IsList bool

	// HasKeys says that results are stored under keys for reuse. A key depends on which files are
	// packed into the task's tree, so the Builder must not move files in or out of it to save work.
	HasKeys bool

	// Sum, if not nil, makes Read put checksum placeholders in the task instead of the files.
	// UploadDescribed replaces them later.
	Sum transfer.SumOfFile
	// OutsideLink, if not nil, is passed on as transfer.Packer.OutsideLink, by both Read and
	// Describe.
	OutsideLink func(path string)

	// ItemsHaveFiles and ItemVariables say what individual items will add. The setup is shared, so
	// it must not see these files and variables.
	ItemsHaveFiles bool
	ItemVariables  []string // sorted
	// SetupIsFinal says that Task.Setup already specifies which files the setup sees, so the
	// Builder leaves Setup.Apart alone.
	SetupIsFinal bool

	// OutDir is the directory for results on this host. If it is empty, tasks don't record where
	// their results belong.
	OutDir string
	// Detached makes tasks record where their inputs came from, so that a later fetch doesn't
	// overwrite local edits. A command that waits for the results uses Item.Sent instead.
	Detached bool

	// These options preserve the released behavior of the Go API.
	StrictNames        bool // a name must not occur twice, even for the same file
	NumbersOnlyOutputs bool // temporary files and checkpoints get no directory for each item
	RecordsOnlyShared  bool // the sources of the files of items are not recorded

	// Terms holds the caller's names for some of the fields above, such as "-in". Each one that
	// isn't empty is used as a prefix for errors. Gitignore is different: it is the option that a
	// warning suggests for leaving out the files that git ignores.
	Terms struct{ Files, SetupFiles, Script, Code, Stdin, Gitignore string }
	// Note gets warnings.
	Note func(string)
}

// Builder makes the tasks of one job. Only one goroutine may use it.
type Builder struct {
	// After Read and Upload, Shared.Task includes the shared contents. A caller may then change its
	// other fields for later items.
	Shared

	// Sent records where the shared files came from. Read sets it.
	Sent *tasks.Sent

	// Listing lists the files of the Project. Read sets it.
	Listing *projectdir.Listing
	located *tasks.Project  // Task.Project as it was before the first scan
	parts   []tasks.Input   // the project's parts, until Upload adds them to Task
	covers  map[string]bool // project files that a retry uploads separately (see RenewCovers)

	packer *transfer.Packer // packs the shared contents, and keeps pointers into Task
	store  transfer.Store

	// These are the task's own inputs, without the setup's. An item that needs its own tree packs
	// them again.
	givenInputs []tasks.Input
	givenTree   *tasks.Content
	taskFiles   []transfer.InputFile

	namedRepositories map[string]bool // the .git directories that are listed with -in
	setupHasFiles     bool            // Read has moved Files to the setup
}

// maxRepeatedBytes limits the shared contents that are embedded in every task of a list. Repeating
// so few bytes is cheaper than requesting them.
const maxRepeatedBytes = 1 << 10

// New returns a builder. It reads no file.
func New(s Shared) *Builder {
	b := &Builder{Shared: s, Sent: &tasks.Sent{}, packer: transfer.NewPacker(s.Note)}
	b.packer.Describe = s.Sum
	b.packer.OutsideLink = s.OutsideLink
	if s.IsList {
		b.packer.InlineLeft = maxRepeatedBytes
		b.packer.JoinsSmallFiles = !s.HasKeys && s.Task.Setup == nil && s.Task.Callee == nil // setups and calls have keys too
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

// Clone returns a Builder on which another goroutine can call Outline and Matches. The clone
// reports no warnings.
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

	// Keep the function's file and the output directories out of the setup, so that changing them
	// doesn't make it run again.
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

// packStdinFile packs the file at path as the task's standard input. It does nothing if path is
// empty.
func packStdinFile(p *transfer.Packer, t *tasks.Task, path string) error {
	if path == "" {
		return nil
	}

	t.Stdin = &tasks.Content{}
	_, err := p.PackFile(path, t.Stdin)
	return err
}

// packStdin packs r as the task's standard input. It does nothing if r is nil.
func packStdin(p *transfer.Packer, t *tasks.Task, r io.Reader) error {
	if r == nil {
		return nil
	}

	t.Stdin = &tasks.Content{}
	return p.PackReader("standard input", r, t.Stdin)
}

// about prefixes err with term, which is one of the Terms. It returns err unchanged if err is nil
// or term is empty.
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
