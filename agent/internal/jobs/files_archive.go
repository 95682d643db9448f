package jobs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// PutTree converts a tar archive into a blob for use as tasks.Task.Tree, and stores it. If it
// returns an error, nothing is stored.
func (svc *Service) PutTree(ctx context.Context, archive io.Reader) (hash string, size int64, err error) {
	from, to := io.Pipe()
	converted := make(chan error, 1)
	go func() {
		err := filetree.FromTar(to, archive)
		to.CloseWithError(err)
		converted <- err
	}()

	hash, size, err = svc.backend.PutBlob(ctx, from)
	from.Close()

	if invalid := <-converted; invalid != nil && !errors.Is(invalid, io.ErrClosedPipe) {
		return "", 0, api.BadRequest("invalid archive: %v", invalid)
	}
	return hash, size, err
}

// Archive is the output files of one of this agent's tasks, ready to be written as a tar archive.
type Archive struct {
	backend Backend
	ended   time.Time          // modification time for files that don't have their own
	packed  *tasks.Content     // the packed tree of outputs, or nil if there is none
	files   []tasks.OutputFile // the other outputs
}

// OwnArchive returns the output files of one of this agent's tasks. If a run has only one task, ref
// may refer to the run.
func (svc *Service) OwnArchive(ref Ref) (*Archive, error) {
	id, err := svc.newestTask(ref)
	if err != nil {
		return nil, err
	}
	t, err := svc.backend.Task(id)
	if err != nil {
		return nil, svc.unknown(id, err)
	}
	if !t.State.Final() {
		return nil, api.BadRequest("task %s hasn't finished; hint: wait for it with GET /v1/runs/ID/events", id)
	}

	a := &Archive{backend: svc.backend, ended: t.FinishedAt}
	for _, out := range t.Outputs {
		// Check every file now, because an error can't be reported once the archive has been
		// started.
		f, err := openContent(svc.backend, &out.Content)
		if err != nil {
			return nil, fmt.Errorf("the files of task %s aren't available, and may have been fetched already: %w", id, err)
		}
		f.Close()

		if out.Mode == tasks.TreeMode {
			a.packed = &out.Content
		} else {
			a.files = append(a.files, out)
		}
	}
	return a, nil
}

// WriteTar writes the files as a tar archive, under their paths in the work directory.
func (a *Archive) WriteTar(to io.Writer) error {
	w := filetree.NewTarWriter(to)
	add := a.addFiles
	if a.packed != nil {
		add = a.addTree
	}

	if err := add(w); err != nil {
		return err
	}
	return w.Close()
}

// addFiles adds the outputs of a task without a tree.
func (a *Archive) addFiles(w *filetree.TarWriter) error {
	for _, out := range a.files {
		e := &filetree.Entry{Name: out.Name, Mode: fs.FileMode(out.Mode), ModTime: a.ended}
		if e.Mode.Type() == fs.ModeSymlink {
			e.Target = string(out.Inline)
		}

		if err := a.addContent(w, e, &out.Content); err != nil {
			return err
		}
	}
	return nil
}

// addTree adds the entries of the tree. The other outputs are the contents of its large files.
func (a *Archive) addTree(w *filetree.TarWriter) error {
	apart := map[string]*tasks.Content{}
	for _, out := range a.files {
		apart[out.Name] = &out.Content
	}

	return eachTreeEntry(a.backend, a.packed, func(e *filetree.Entry, r *filetree.Reader) error {
		if !e.Apart {
			return w.Add(e, r.File(e))
		}
		if apart[e.Name] == nil {
			return fmt.Errorf("the content of %.200q is missing from the task's outputs", e.Name)
		}
		return a.addContent(w, e, apart[e.Name])
	})
}

func (a *Archive) addContent(w *filetree.TarWriter, e *filetree.Entry, c *tasks.Content) error {
	f, err := openContent(a.backend, c)
	if err != nil {
		return err
	}
	defer f.Close()

	e.Size = max(c.Size, int64(len(c.Inline)))
	return w.Add(e, f)
}
