package master

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/tree"
	"github.com/scagent/scagent/tasks/wire"
)

// maxJobFiles bounds the files of a job that another takes. The record of that run lists them.
const maxJobFiles = 100_000

// jobFiles has the files of an earlier job, in the order of their names.
type jobFiles struct {
	Job   tasks.ID
	Files []tasks.Input
}

func eachJobFile(jobs []jobFiles, do func(*tasks.Content)) {
	for _, j := range jobs {
		for _, c := range contents(&tasks.Task{Inputs: j.Files}) {
			do(c)
		}
	}
}

// takeFilesLocked gets the files of an ended job for r, whose tasks know it by id. It releases the lock meanwhile.
func (r *Run) takeFilesLocked(ctx context.Context, id, from tasks.ID) error {
	m := r.m
	m.mu.Unlock()
	files, err := m.cfg.Jobs.Files(ctx, from)
	slices.SortFunc(files, func(a, b tasks.Input) int { return strings.Compare(a.Name, b.Name) })
	if len(files) > maxJobFiles {
		err = fmt.Errorf("%w: it has made %d files, and another job takes at most %d", tasks.ErrBadTask, len(files), maxJobFiles)
	}
	if err == nil && r.durable {
		err = m.syncAll(contents(&tasks.Task{Inputs: files}))
	}
	m.mu.Lock()
	taken := []jobFiles{{id, files}}
	if err = cmp.Or(err, ctx.Err()); err != nil {
		eachJobFile(taken, m.cfg.Release)
		return err
	}
	r.extra.start.Files = append(r.extra.start.Files, taken...)
	return nil
}

// offeredSpec returns the spec of t for its worker: with the files of earlier jobs as inputs.
func (t *task) offeredSpec() ([]byte, error) {
	rec := t.run.startRecord()
	if rec == nil || len(rec.Files) == 0 {
		return t.Spec, nil
	}
	what, err := wire.DecodeTask(t.Spec)
	taken := map[string]bool{}
	for _, in := range what.JobInputs {
		files := rec.Files[slices.IndexFunc(rec.Files, func(j jobFiles) bool { return j.Job == in.Job })].matching(in.Pattern)
		if len(files) == 0 {
			return nil, fmt.Errorf("%s has made no file that matches %q", in.Job.Short(), in.Pattern)
		}
		for _, f := range files {
			if !taken[f.Name] {
				what.Inputs, taken[f.Name] = append(what.Inputs, f), true
			}
		}
	}
	what.JobInputs = nil
	if err := cmp.Or(err, what.Validate()); err != nil {
		return nil, err
	}
	return specOf(&what)
}

// matching returns the files that match a pattern, or are below a directory that does.
func (j *jobFiles) matching(pattern string) (files []tasks.Input) {
	prefix := path.Clean(pattern)
	prefix = prefix[:strings.IndexAny(prefix+"*", `*?[\`)]
	first, _ := slices.BinarySearchFunc(j.Files, prefix, func(f tasks.Input, name string) int { return strings.Compare(f.Name, name) })
	for _, f := range j.Files[first:] {
		if !strings.HasPrefix(f.Name, prefix) {
			break
		}
		if tree.Matches(pattern, f.Name) {
			files = append(files, f)
		}
	}
	return files
}
