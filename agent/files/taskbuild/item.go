package taskbuild

import (
	"context"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/dependencies"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outside"
)

// Item holds the parts of a task that differ from the job's other tasks.
type Item struct {
	// Task is a copy of Builder.Task with the command and the outputs of the item. The builder completes it.
	Task *tasks.Task

	Env      map[string]string // overrides shared variables; a warm process gets them for this call only
	Defaults map[string]string // adds to the shared variables; a warm process gets them at its start

	Files     []transfer.InputFile // Build replaces the patterns by their matches
	Contents  []tasks.Input        // contents that UploadFile has already uploaded
	StdinFile string
	Stdin     io.Reader
	ByHash    bool           // upload every file, instead of embedding small ones in the task
	Store     transfer.Store // defaults to the store passed to Builder.Upload

	// Script is the name of the file that a retried task runs. Files may have a new version, also within a directory.
	Script string

	// Seq is the item's position in the list, starting at 1. It is 0 for a single submission.
	Seq int
	// Places gives the local paths of the results that the item names. OwnPatterns says that it
	// also has output patterns that differ from item to item.
	Places      []delivery.Place
	OwnPatterns bool

	// Build sets the fields below.
	Sent          *tasks.Sent // where all of the task's inputs came from
	Uploaded      []string    // hashes, for transfer.DropBlobs when the agent has accepted the task
	UploadedBytes int64
	WasRead       bool // the files were read, so any error came from the upload
}

func (item *Item) hasLocalFiles() bool {
	return len(item.Files) > 0 || item.StdinFile != "" || item.Stdin != nil
}

// Build completes the item's task, and uploads its files to the agent. If an upload fails, the
// item's earlier uploads are released.
func (b *Builder) Build(ctx context.Context, item *Item) error {
	b.begin(item)
	if !item.hasLocalFiles() {
		return b.finish(item, nil)
	}

	p := &transfer.Packer{InlineLeft: b.packer.InlineLeft, Note: b.Note, Script: item.Script}
	switch {
	case item.ByHash:
		p.InlineLeft = 0
	case b.IsList:
		p.InlineLeft = transfer.MaxInlineTotal - maxRepeatedBytes
	}
	if err := b.readItem(item, p); err != nil {
		return err
	}
	b.Filter.Report(b.Note, b.Terms.Gitignore)

	item.WasRead = true
	if err := b.uploadItem(ctx, item, p); err != nil {
		return err
	}
	return b.finish(item, p.Inputs)
}

// Describe completes the item's task like Build, but with checksum placeholders instead of the
// item's files. It uploads nothing, and gives no warnings.
func (b *Builder) Describe(item *Item, sum transfer.SumOfFile) error {
	b.begin(item)

	p := &transfer.Packer{Note: func(string) {}, Describe: sum, OutsideLink: b.OutsideLink}
	if err := b.readItem(item, p); err != nil {
		return err
	}
	return b.finish(item, p.Inputs)
}

// Outline completes the item's task like Build, but leaves out the item's files, which a retry may
// add.
func (b *Builder) Outline(item *Item) error {
	b.begin(item)
	return b.addOwnOutputDirs(item.Task)
}

// begin fills in the parts of the item's task that don't depend on reading files.
func (b *Builder) begin(item *Item) {
	t := item.Task
	addDefaults(t, item.Defaults)
	b.rebaseResults(t)
	b.addPlaces(item)
	if b.Project != nil && t.Project != nil && !b.Project.LeavesRestToWorker {
		outside.SetArguments(t, dependencies.OfCommand(t))
	}

	if len(item.Env) > 0 {
		t.Env = withVariables(t.Env, item.Env)
	}
	t.Inputs = append(slices.Clip(t.Inputs), item.Contents...)

	// Mark the variables and inputs that only this call gets, so that they don't require a new
	// process.
	if t.Callee != nil && len(item.Env)+len(item.Contents) > 0 {
		t.Callee = copyOf(t.Callee)
		t.Callee.OwnEnv = append(slices.Sorted(maps.Keys(item.Env)), t.Callee.OwnEnv...)
		t.Callee.OwnInputs = slices.Clip(t.Callee.OwnInputs)
		for _, in := range item.Contents {
			t.Callee.OwnInputs = append(t.Callee.OwnInputs, in.Name)
		}
	}
}

func (b *Builder) readItem(item *Item, p *transfer.Packer) error {
	if err := packStdinFile(p, item.Task, item.StdinFile); err != nil {
		return about(b.Terms.Stdin, err)
	}
	if err := b.readItemFiles(item, p); err != nil {
		return about(b.Terms.Files, err)
	}
	return packStdin(p, item.Task, item.Stdin)
}

func (b *Builder) readItemFiles(item *Item, p *transfer.Packer) error {
	if len(item.Files) == 0 {
		return nil
	}

	files, err := b.expand(item.Files, p.Note)
	if err != nil {
		return err
	}
	files = slices.DeleteFunc(files, b.isRedundant)
	files = b.withScriptApart(files, item.Script)
	item.Files = files

	t := item.Task
	if err := markOwnInputs(t, files); err != nil {
		return err
	}

	// A task has only one tree. If the item needs one too, the shared files have to be packed again
	// together with the item's files.
	if t.Tree != nil && needTree(files) {
		if packed, err := b.packBesideTree(p, t, files); packed || err != nil {
			return err
		}

		t.Inputs = slices.Concat(b.givenInputs, item.Contents)
		t.Tree = b.givenTree
		files = slices.Concat(b.taskFiles, files)
	}
	if err := b.checkStrictNames(files); err != nil {
		return err
	}
	return b.pack(p, transfer.FilesOfTask(t), files)
}

// bytesPerInput is the number of bytes in a tree that cost about as much as one more separate
// input.
const bytesPerInput = 4 << 10

// packBesideTree packs the item's directories as individual inputs, if that is cheaper than another
// copy of the shared tree. It reports whether it did.
func (b *Builder) packBesideTree(p *transfer.Packer, t *tasks.Task, files []transfer.InputFile) (packed bool, _ error) {
	limit := int(min(t.Tree.Len()/bytesPerInput, int64(transfer.MaxSeparateFiles-len(t.Inputs))))
	mayGetSameDirs := len(t.JobInputs) > 0
	if b.HasKeys || mayGetSameDirs || limit < len(files) {
		return false, nil
	}

	isFree := func(name string) bool {
		return !slices.ContainsFunc(b.taskFiles, func(shared transfer.InputFile) bool {
			source := b.sourceWithin(shared, name)
			return shared.Name == name || source != "" && exists(source)
		})
	}
	return p.PackFlat(transfer.FilesOfTask(t), files, b.selectionOf(files), limit, isFree)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func needTree(files []transfer.InputFile) bool {
	return len(files) > transfer.MaxSeparateFiles || slices.ContainsFunc(files, transfer.NeedsTree)
}

// finish records the sources of the item's inputs, and adds its output directories. packed lists
// the item's own files. Call it after the uploads, because a packer keeps pointers into the task's
// inputs.
func (b *Builder) finish(item *Item, packed []transfer.InputFile) error {
	item.Sent = b.Sent
	if len(packed) > 0 && !b.RecordsOnlyShared {
		item.Sent = transfer.SentFrom(b.Sent.At, packed)
		item.Sent.Sources = append(item.Sent.Sources, b.Sent.Sources...)
	}

	isRecorded := item.Sent == b.Sent && hasOutputs(&b.Task)
	if b.Detached && !isRecorded {
		recordSources(item.Task, item.Sent)
	}
	return b.addOwnOutputDirs(item.Task)
}

// markOwnInputs records the files that only this function call gets, so that they don't require a
// new process.
func markOwnInputs(t *tasks.Task, files []transfer.InputFile) error {
	if t.Callee == nil || len(files) == 0 {
		return nil
	}

	own := *t.Callee
	own.OwnInputs = slices.Clip(own.OwnInputs)
	for _, file := range files {
		if file.Name != "." {
			own.OwnInputs = append(own.OwnInputs, file.Name)
			continue
		}

		// This directory is merged into the work directory with the shared files, so list its
		// entries individually.
		entries, err := os.ReadDir(file.Path)
		if err != nil {
			return err
		}
		for _, entry := range entries {
			own.OwnInputs = append(own.OwnInputs, entry.Name())
		}
	}

	t.Callee = &own
	return nil
}
