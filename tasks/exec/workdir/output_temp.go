package workdir

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// isComplete reports whether no output found so far is missing or incomplete, so that the attempt
// can still succeed.
func (c *Collected) isComplete() bool { return len(c.Missing) == 0 && !c.Incomplete }

// findTemp finds the files that match Task.OutputsTemp, except for files that are also returned to
// the submitter. They become inputs of other tasks, so the stricter limits for unpacked outputs
// always apply.
func (c *collector) findTemp() error {
	if len(c.a.Task.OutputsTemp) == 0 || !c.out.isComplete() {
		return nil
	}

	finder := *c // the copy shares c.found, so ordinary outputs are skipped
	finder.items = nil
	finder.files = 0
	finder.check = tasks.CheckName
	finder.inside = leadsInside
	finder.maxFiles = MaxOutputs

	err := finder.findAll(c.a.Task.OutputsTemp)
	c.out = finder.out
	c.temp = finder.items
	return err
}

// keepTemp passes the files that findTemp found to a.KeepTemp.
func (c *collector) keepTemp() error {
	if !c.out.isComplete() {
		return nil
	}

	for i, it := range c.temp {
		out := tasks.OutputFile{Name: it.name, Mode: uint32(filetree.ModeToSend(it.mode))}
		switch it.mode.Type() {
		case fs.ModeDir:
			out.ModTime = it.time
		case fs.ModeSymlink:
			out.Inline = []byte(it.target)
		default:
			if st, err := c.root.Lstat(filepath.FromSlash(it.name)); err == nil { // otherwise keepFile fails
				out.ModTime = st.ModTime()
			}
			if err := c.keepFile(&out, len(c.items)+i, c.a.KeepTemp); err != nil {
				return cmp.Or(context.Cause(c.ctx), internal(fmt.Sprintf("output %q", phrase.Shorten(it.name, 80)), err))
			}
		}
		c.out.Temp = append(c.out.Temp, out)
	}
	return nil
}
