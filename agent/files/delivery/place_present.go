package delivery

import (
	"context"
	"fmt"
	"os"
	"path"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// PresentFile is a task's output that already exists at its destination on this host.
type PresentFile struct {
	Path string
	tasks.Content
}

// FindPresent returns the outputs of a result that are still where they were downloaded to, with
// unchanged contents. It considers only regular files that are stored as separate blobs, and not
// the files in a tree.
func FindPresent(job *api.Submitted, e *api.StreamEvent, sumOf SumOfFile) (found []PresentFile) {
	r := New(Config{Purpose: decide.Attaching, Dir: ".", Job: Job{Submitted: job, IsFromHere: true}})
	plan, _ := r.planOf(e) // with IsFromHere, every path is allowed
	d := newOutputs(r, e.Result, plan)

	for _, out := range e.Result.Outputs {
		if out.Blob == "" || out.Type != "" || tasks.CheckRemoteName(out.FullName()) != nil {
			continue
		}

		to, _ := d.destinationOf(path.Clean(out.FullName()), false)
		if st, err := os.Lstat(to.path); err != nil || !st.Mode().IsRegular() || st.Size() != out.Size {
			continue
		}

		f := PresentFile{to.path, tasks.Content{Blob: out.Blob, Size: out.Size}}
		if sum, err := sumOf(f.Path); err == nil && sum == digest.OfContent(&f.Content) {
			found = append(found, f)
		}
	}
	return found
}

// Upload sends the file's content to the agent, unless the agent already has it.
func (f PresentFile) Upload(ctx context.Context, c *client.Client) error {
	if _, err := c.PutBlobAgain(ctx, f.Blob); err == nil {
		return nil
	}

	content, err := os.Open(f.Path)
	if err != nil {
		return err
	}
	defer content.Close()

	hash, _, err := c.PutBlob(ctx, content)
	if err == nil && hash != f.Blob {
		return fmt.Errorf("%s changed while it was being read; hint: run the command again", printable.Text(f.Path))
	}
	return err
}

// SumOfFile returns the sum of a regular file on this host.
type SumOfFile = func(path string) (digest.Sum, error)
