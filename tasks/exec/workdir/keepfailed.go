package workdir

import (
	"errors"
	"io"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/internal/kept"
	"github.com/scagent/scagent/tasks/store/budget"
)

// Offer registers d as the directory to keep for inspection if its attempt fails (Task.KeepFailed).
// s is the spec of a program that runs in d.
func (d *Dir) Offer(r *kept.Remains, s *process.Spec) {
	r.SetSpec(s)

	switch {
	case d.view == nil:
		r.Count(d.base)
	case d.view.Path == "":
		r.Count(d.Scratch())
	default:
		r.Count(d.Scratch(), d.view.Path)
	}
}

// cleanUp calls remove, and reports its error in out.Text unless that is already set. If r isn't
// nil, it leaves the call to r instead, since the directory may have to be kept.
func cleanUp(r *kept.Remains, remove func() error, out *tasks.Outcome) {
	if r != nil {
		r.CleanUp(func() { remove() }) // anything left is removed along with the root
		return
	}

	if err := remove(); err != nil && out.Text == "" {
		out.Text = err.Error()
	}
}

// leavesFiles reports whether the directory may be kept for inspection after a failure, in which
// case the outputs must stay in it too.
func (c *collector) leavesFiles() bool {
	fails := c.dir.hasFailed || !c.out.isComplete()
	return fails && kept.Of(c.ctx, c.a) != nil
}

// putBack moves a staged output back into the work directory, and returns the name of a copy that
// stays staged. If there is no space for a copy, the file stays staged, so that the submitter gets
// it.
func (c *collector) putBack(staged, place string) string {
	duplicate := staged + ".copy"
	if err := c.copyStaged(staged, duplicate); err != nil {
		c.parent.Remove(duplicate)
		return staged
	}

	c.parent.Rename(staged, place) // if this fails, the kept directory lacks the file
	return duplicate
}

func (c *collector) copyStaged(from, to string) error {
	source, err := c.parent.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()

	target, err := c.parent.Create(to)
	if err != nil {
		return err
	}

	_, err = io.Copy(budget.Writer(c.ctx, target), source)
	return errors.Join(err, target.Close())
}

// returnToOverlay moves the files back that leaveOverlay has taken from the upper layer.
func (d *Dir) returnToOverlay() {
	v := d.view
	if v == nil {
		return
	}

	for _, name := range v.moved {
		// If this fails, the kept directory just lacks the file.
		v.scratch.root.Rename(filepath.Join(outputsName, name), filepath.Join(upperName, v.Sub, name))
	}
}
