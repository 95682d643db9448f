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

// PresentFile is an output that lies in its place here.
type PresentFile struct {
	Path string
	tasks.Content
}

// FindPresent returns those single files of a result that are where its command has written them, with their contents.
func FindPresent(job *api.Submitted, e *api.StreamEvent, sumOf SumOfFile) (found []PresentFile) {
	r := New(Config{Purpose: decide.Attaching, Dir: ".", Job: Job{Submitted: job, IsFromHere: true}})
	plan, _ := r.planOf(e) // all places of this host are allowed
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

// Upload gives the agent the content, unless it has that.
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
