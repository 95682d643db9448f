package workdir

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"os"
	"path"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/internal/filetimes"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// A project's loose files (see project.LooseFiles) are placed like any other input, but count as
// files of the project.

// looseFilesOf returns the loose files of a task and of its setup.
func looseFilesOf(t *tasks.Task) (all []tasks.Input) {
	for _, layer := range sentLayers(t) {
		all = append(all, project.LooseFiles(layer.Inputs)...)
	}
	return all
}

// describeLooseFiles lists loose files for the plan of file times, as if they were a part.
func describeLooseFiles(files []tasks.Input) (part filetimes.Part) {
	id := sha256.New()
	for _, in := range files {
		sent := in.ModTime.UnixNano()
		part.Files = append(part.Files, filetimes.File{Name: in.Name, Size: in.Len(), Sum: crc32.ChecksumIEEE([]byte(in.Blob)), Sent: sent})
		fmt.Fprintf(id, "%q %s %d\n", in.Name, in.Blob, sent)
	}

	part.ID = fmt.Sprintf("%x", id.Sum(nil))
	return part
}

// withPlannedTimes returns a copy of the attempt whose loose files have their planned times.
func withPlannedTimes(ctx context.Context, a *tasks.Attempt) *tasks.Attempt {
	times := taskTimesOf(ctx)
	if !times.hasPlan() || len(project.LooseFiles(a.Task.Inputs)) == 0 {
		return a
	}

	t := *a.Task
	t.Inputs = slices.Clone(t.Inputs)
	loose := project.LooseFiles(t.Inputs)
	for i, in := range loose {
		loose[i].ModTime = times.of(in.Name, in.ModTime)
	}

	own := *a
	own.Task = &t
	return &own
}

// looseCopies collects a task's loose files, to write several at once. They are in the cache by
// now, and a copy is limited by its one core rather than by the disk.
type looseCopies struct {
	isLoose map[string]bool
	files   []*tasks.Input
}

func newLooseCopies(t *tasks.Task) (c looseCopies) {
	if files := project.LooseFiles(t.Inputs); t.Project != nil && len(files) > 0 {
		c.isLoose = map[string]bool{}
		for _, in := range files {
			c.isLoose[in.Name] = true
		}
	}
	return c
}

// take reports whether an input is a loose file, which put will then write.
func (c *looseCopies) take(in *tasks.Input) bool {
	if c.isLoose[in.Name] {
		c.files = append(c.files, in)
	}
	return c.isLoose[in.Name]
}

func (c *looseCopies) put(ctx context.Context, d *Dir, a *tasks.Attempt, root *os.Root) error {
	const maxCopies = 4
	if len(c.files) == 0 {
		return nil
	}

	for _, in := range c.files { // the copies would race for their common directories
		if err := filetree.MkdirAll(root, path.Dir(in.Name)); err != nil {
			return placeError(in.Name, err)
		}
	}

	copies, failed := errgroup.WithContext(ctx)
	copies.SetLimit(maxCopies)
	for _, in := range c.files {
		if failed.Err() == nil {
			copies.Go(func() error { return d.putFile(ctx, a, root, in) })
		}
	}
	return cmp.Or(copies.Wait(), context.Cause(ctx))
}
