package agent

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/blob"
	"github.com/scagent/scagent/tasks/tree"
)

func (j otherJobs) Files(ctx context.Context, id tasks.ID) (files []tasks.Input, err error) {
	f := &jobFiles{blobs: j.a.contents.Blobs, client: j.a.local.client, byPath: map[string][]tasks.Input{}}
	if err = f.addAll(ctx, id); errors.Is(err, blob.ErrNotFound) {
		err = fmt.Errorf("%w: its files are gone; scagent fetch removes them", tasks.ErrBadTask)
	}
	for path, made := range f.byPath {
		if len(made) == 1 { // it needs no directory
			made[0].Name = path
		}
		files = append(files, made...)
	}
	return files, err
}

// jobFiles copies the files of a job to this node, and holds them.
type jobFiles struct {
	blobs  *blob.Store
	client *client.Client
	byPath map[string][]tasks.Input // the name of each file is its path below the directory of its task
	dir    string                   // of the current task: its worker, or the number of its input
}

func (f *jobFiles) addAll(ctx context.Context, id tasks.ID) error {
	results, err := f.client.Results(ctx, id)
	if err != nil {
		return err
	}
	defer results.Close()
	e, err := results.Next()
	for ; err == nil; e, err = results.Next() {
		t := cmp.Or(e.Result, &api.TaskStatus{})
		f.dir = strings.ReplaceAll(t.Worker, "/", "_")
		if len(results.Submitted().Tasks) == 0 { // a run of map
			f.dir = strconv.Itoa(e.Index + 1)
		}
		// A tree comes last, because it may have hard links to large files, which are outputs of their own.
		slices.SortFunc(t.Outputs, func(a, b api.OutputStatus) int { return strings.Compare(a.Type, b.Type) })
		for _, out := range t.Outputs {
			if err := f.addOutput(ctx, t.ID, &out); err != nil {
				return fmt.Errorf("output %q: %w", out.Name, err)
			}
		}
	}
	if err == io.EOF {
		return nil
	}
	return err
}

func (f *jobFiles) addOutput(ctx context.Context, task tasks.ID, out *api.OutputStatus) (err error) {
	in := tasks.Input{Mode: out.Mode, Content: tasks.Content{Blob: out.Blob, Size: out.Size}}
	if out.Type == "" && out.Blob != "" && f.blobs.Hold(out.Blob) == nil { // this node has it
		return f.add(ctx, out.FullName(), in, nil)
	}
	content := io.NopCloser(bytes.NewReader(out.ContentBase64))
	if out.Blob != "" {
		if content, err = f.client.GetFile(ctx, task, out.Blob); err != nil {
			return err
		}
	}
	defer content.Close()
	switch out.Type {
	case "":
		return f.add(ctx, out.FullName(), in, content)
	case api.TypeTree:
		return f.addTree(ctx, tree.NewReader(content))
	}
	return nil
}

// addTree adds the files and links of a tree.
func (f *jobFiles) addTree(ctx context.Context, r *tree.Reader) error {
	for {
		e, note, err := r.Next()
		in, same := tasks.Input{Mode: uint32(e.Mode), ModTime: e.ModTime}, f.byPath[e.Same]
		switch {
		case err == io.EOF:
			return nil
		case err != nil || note != "" || e.Apart || e.Mode.IsDir():
		case e.Mode.Type() == fs.ModeSymlink:
			in.Inline = []byte(e.Target)
			err = f.add(ctx, e.Name, in, nil)
		case e.Same == "":
			err = f.add(ctx, e.Name, in, r.File(&e))
		case len(same) > 0:
			f.blobs.Hold(same[len(same)-1].Blob) // it is held already, so it is there
			err = f.add(ctx, e.Name, same[len(same)-1], nil)
		}
		if err != nil {
			return err
		}
	}
}

// add adds a file of the current task. Without content, in has it already.
func (f *jobFiles) add(ctx context.Context, path string, in tasks.Input, content io.Reader) (err error) {
	if content != nil {
		if in.Blob, in.Size, err = f.blobs.Take(ctx, content, MaxBlobBytes); err != nil {
			return err
		}
	}
	in.Name = f.dir + "/" + path
	f.byPath[path] = append(f.byPath[path], in)
	return nil
}
