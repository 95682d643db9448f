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

// Offer makes d the directory that stays if its attempt fails. s is the spec of a program in d.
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

// cleanUp removes a directory, and notes an error in out. With remains, it leaves the removal to them.
func cleanUp(r *kept.Remains, remove func() error, out *tasks.Outcome) {
	if r != nil {
		r.CleanUp(func() { remove() }) // after an error it is removed with the root
		return
	}

	if err := remove(); err != nil && out.Text == "" {
		out.Text = err.Error()
	}
}

// leavesFiles reports whether the directory may be kept, and so needs its outputs.
func (c *collector) leavesFiles() bool {
	fails := c.dir.hasFailed || !c.out.isComplete()
	return fails && kept.Of(c.ctx, c.a) != nil
}

// putBack returns a staged file to its place, and returns the name of a staged copy. If there is no room for both,
// the submitter gets the file.
func (c *collector) putBack(staged, place string) string {
	duplicate := staged + ".copy"
	if err := c.copyStaged(staged, duplicate); err != nil {
		c.parent.Remove(duplicate)
		return staged
	}

	c.parent.Rename(staged, place) // an error: the kept directory lacks the file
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
		// An error: the kept directory lacks the file.
		v.scratch.root.Rename(filepath.Join(outputsName, name), filepath.Join(upperName, v.Sub, name))
	}
}
