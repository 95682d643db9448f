package master

import (
	"context"
	"errors"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/blob"
)

// Contents stores the input and output files that tasks refer to by hash.
//
// Hold, Release, Discard, Gone, Progress and Full may be called with the Master's lock held, so
// they must not call the Master.
type Contents interface {
	// Fetch downloads content from a worker to this node, and protects it as Hold does.
	Fetch(ctx context.Context, node string, c *tasks.Content, how blob.Wishes) error
	// Load returns content that Fetch has copied to this node.
	Load(c *tasks.Content) ([]byte, error)
	// Sync writes content durably to disk. It is called for content that a task in the journal
	// refers to.
	Sync(c *tasks.Content) error
	// Progress describes the transfers of content to workers, or returns "". It must not block.
	Progress(c *tasks.Content) string

	// Hold protects content from removal until Release or Discard is called.
	Hold(c *tasks.Content)
	// Release ends the protection of one Hold or Fetch.
	Release(c *tasks.Content)
	// Discard is called in place of Release for files that tasks made and that are not needed any more.
	Discard(c *tasks.Content)
	// Gone reports whether this node no longer has a content.
	Gone(c tasks.Content) bool

	// Full reports whether an error of Fetch means that the disk is full, in which case Fetch is called again later.
	Full(err error) bool
	// Reclaim removes unneeded contents, such as those of a cache, until it has freed n bytes. It returns how many it freed.
	Reclaim(n int64) int64
	// Settle waits until removed contents no longer take space on the disk.
	Settle()
}

// NoContents is the Contents of a node that keeps no files. Fetch and Load fail, and the other methods do nothing.
// A type that needs only some methods of Contents can embed it.
type NoContents struct{}

var errNoContents = errors.New("this agent doesn't store files")

func (NoContents) Fetch(context.Context, string, *tasks.Content, blob.Wishes) error {
	return errNoContents
}
func (NoContents) Load(*tasks.Content) ([]byte, error) { return nil, errNoContents }
func (NoContents) Sync(*tasks.Content) error           { return nil }
func (NoContents) Progress(*tasks.Content) string      { return "" }
func (NoContents) Hold(*tasks.Content)                 {}
func (NoContents) Release(*tasks.Content)              {}
func (NoContents) Discard(*tasks.Content)              {}
func (NoContents) Gone(tasks.Content) bool             { return false }
func (NoContents) Full(error) bool                     { return false }
func (NoContents) Reclaim(int64) int64                 { return 0 }
func (NoContents) Settle()                             {}

// contents returns all blobs that t refers to: its inputs, its program, its setup and its image.
func contents(t *tasks.Task) []*tasks.Content {
	var cs []*tasks.Content
	for _, c := range []*tasks.Content{t.Stdin, t.Content, t.Tree} {
		if c != nil && c.Blob != "" {
			cs = append(cs, c)
		}
	}
	if t.StdinStream != "" {
		cs = append(cs, &tasks.Content{Blob: t.StdinStream, Size: execution.StreamSize})
	}
	for i := range t.Inputs {
		if t.Inputs[i].Blob != "" {
			cs = append(cs, &t.Inputs[i].Content)
		}
	}
	return append(cs, environmentContents(t)...)
}

// environmentContents returns the blobs that the setup and the image of t refer to.
func environmentContents(t *tasks.Task) []*tasks.Content {
	var cs []*tasks.Content
	if s := t.Setup; s != nil {
		cs = contents(&tasks.Task{Inputs: s.Inputs, Tree: s.Tree})
	}

	if t.Image != nil {
		for _, variant := range t.Image.Variants {
			for i := range variant.Layers {
				cs = append(cs, &variant.Layers[i])
			}
		}
	}
	return cs
}

// hasFiles reports whether o has output files that are stored as blobs rather than inline.
func hasFiles(o *tasks.Outcome) bool {
	return slices.ContainsFunc(o.Outputs, func(f tasks.OutputFile) bool { return f.Blob != "" })
}

// storedOutputs returns the outputs of r that the master holds in its store. It leaves out files
// that only the submitter has.
func storedOutputs(r *tasks.Result) []tasks.OutputFile {
	if r.Cause == nil || !r.Cause.FilesAtSubmitter {
		return r.Outputs
	}
	return r.Outputs[len(withoutValue(r)):]
}

// withoutValue returns the outputs of r, except for a file that contains a function's return value.
func withoutValue(r *tasks.Result) []tasks.OutputFile {
	if outputs.ValueContent(&r.Outcome, r.Kind) != nil {
		return r.Outputs[:len(r.Outputs)-1]
	}
	return r.Outputs
}

// eachFile calls do for each file that is stored as a blob rather than inline.
func eachFile(files []tasks.OutputFile, do func(*tasks.Content)) {
	for i := range files {
		if files[i].Blob != "" {
			do(&files[i].Content)
		}
	}
}

// filesSize returns the size of the files that are to be fetched.
func filesSize(files []tasks.OutputFile) (n int64) {
	eachFile(files, func(c *tasks.Content) { n += c.Size })
	return n
}
