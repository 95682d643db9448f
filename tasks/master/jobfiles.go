package master

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/tasks/wire"
)

// maxJobFiles bounds the files of a job that another takes. The record of that run lists them.
const maxJobFiles = 100_000

// JobFile is a file of an earlier job. Its Name is its path in the work directory of a later task.
type JobFile struct {
	tasks.Input
	// Given is the path that its task gave it. It is empty if that equals Name. They differ for a file in the directory of
	// its task, and for a file of a failed task.
	Given string `codec:",omitempty"`
}

func (f *JobFile) givenName() string { return cmp.Or(f.Given, f.Name) }

// jobFiles has the files of an earlier job, in the order of their names. Master.mu guards it.
type jobFiles struct {
	Job   tasks.ID
	Files []JobFile

	byGiven []*JobFile // Files in the order of their given names; nil until a task needs it
}

func eachJobFile(jobs []jobFiles, do func(*tasks.Content)) {
	for _, j := range jobs {
		for _, c := range j.contents() {
			do(c)
		}
	}
}

// contents returns the contents that the files name by hash.
func (j *jobFiles) contents() (all []*tasks.Content) {
	for i := range j.Files {
		if j.Files[i].Blob != "" {
			all = append(all, &j.Files[i].Content)
		}
	}
	return all
}

// takeFilesLocked gets the files of an ended job for r, whose tasks know it by id. It releases the lock meanwhile.
func (r *Run) takeFilesLocked(ctx context.Context, id, from tasks.ID) error {
	m := r.m
	m.mu.Unlock()
	files, err := m.cfg.Jobs.Files(ctx, from)
	slices.SortFunc(files, func(a, b JobFile) int { return strings.Compare(a.Name, b.Name) })
	taken := jobFiles{Job: id, Files: files}
	if len(files) > maxJobFiles {
		err = fmt.Errorf("%w: it has made %d files, and another job takes at most %d", tasks.ErrBadTask, len(files), maxJobFiles)
	}
	if err == nil && r.durable {
		err = m.syncAll(taken.contents())
	}

	m.mu.Lock()
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		eachJobFile([]jobFiles{taken}, m.cfg.Release)
		return err
	}
	r.extra.start.Files = append(r.extra.start.Files, taken)
	return nil
}

// offeredSpec returns the spec of t for its worker: with the files of earlier jobs as inputs.
func (t *task) offeredSpec() ([]byte, error) {
	rec := t.run.startRecord()
	if rec == nil || len(rec.Files) == 0 {
		return t.Spec, nil
	}

	what, err := wire.DecodeTask(t.Spec)
	if err != nil {
		return nil, err
	}
	if err := addJobFiles(&what, rec.Files); err != nil {
		return nil, err
	}
	if err := what.Validate(); err != nil {
		return nil, err
	}
	return specOf(&what)
}

// addJobFiles replaces the JobInputs of a task by the files that they select. It returns an error if a pattern selects
// none, or if different files would get the same name. The worker rejects a name that the Tree of the task has too.
func addJobFiles(t *tasks.Task, jobs []jobFiles) error {
	names := newInputNames(t)
	for _, in := range t.JobInputs {
		job := &jobs[slices.IndexFunc(jobs, func(j jobFiles) bool { return j.Job == in.Job })]
		files := job.matching(in.Pattern)
		if len(files) == 0 {
			return job.noMatch(in.Pattern)
		}

		for _, f := range files {
			isNew := names.claim(job.Job, f)
			if isNew {
				t.Inputs = append(t.Inputs, f.Input)
			}
		}
	}

	t.JobInputs = nil
	return names.err()
}

// matching returns the files that match a pattern, or are below a directory that does.
//
// A pattern is meant for the names that the tasks gave. It also selects files by their names in the work directory, such
// as n1/report or a.txt.failed, if it has a slash or selects nothing else. So n* does not select all files of the worker n1.
func (j *jobFiles) matching(pattern string) []*JobFile {
	files := j.withGivenName(pattern)
	if len(files) > 0 && !strings.Contains(path.Clean(pattern), "/") {
		return files
	}

	for _, f := range j.withName(pattern) {
		if !tree.Matches(pattern, f.givenName()) {
			files = append(files, f)
		}
	}
	return files
}

// withGivenName returns the files whose given names match a pattern.
func (j *jobFiles) withGivenName(pattern string) (files []*JobFile) {
	if j.byGiven == nil {
		for i := range j.Files {
			j.byGiven = append(j.byGiven, &j.Files[i])
		}
		slices.SortStableFunc(j.byGiven, func(a, b *JobFile) int { return strings.Compare(a.givenName(), b.givenName()) })
	}

	for _, i := range matchSorted(j.byGiven, (*JobFile).givenName, pattern) {
		files = append(files, j.byGiven[i])
	}
	return files
}

// withName returns the files whose names in the work directory match a pattern.
func (j *jobFiles) withName(pattern string) (files []*JobFile) {
	for _, i := range matchSorted(j.Files, func(f JobFile) string { return f.Name }, pattern) {
		files = append(files, &j.Files[i])
	}
	return files
}

// matchSorted returns the positions of the elements whose names match a pattern. The list is sorted by these names, so
// that each task of a large map reads only the names that begin like its pattern.
func matchSorted[E any](list []E, name func(E) string, pattern string) (positions []int) {
	prefix := path.Clean(pattern)
	prefix = prefix[:strings.IndexAny(prefix+"*", `*?[\`)]
	first, _ := slices.BinarySearchFunc(list, prefix, func(e E, s string) int { return strings.Compare(name(e), s) })

	for i := first; i < len(list) && strings.HasPrefix(name(list[i]), prefix); i++ {
		if tree.Matches(pattern, name(list[i])) {
			positions = append(positions, i)
		}
	}
	return positions
}

// noMatch returns the error for a pattern that selects no file.
func (j *jobFiles) noMatch(pattern string) error {
	if len(j.Files) == 0 {
		return fmt.Errorf("%s has made no files, so none matches %q; a job keeps the files that match its -out", j.Job.Short(), pattern)
	}

	var names tree.NameList
	for i := range j.Files[:min(len(j.Files), tree.MaxListedNames)] {
		names.Add(j.Files[i].Name)
	}
	names.Count = len(j.Files)

	advice := ""
	if strings.Contains(pattern, ":") {
		advice = "; files of jobs cannot be renamed, so leave out :NAME"
	}
	return fmt.Errorf("%s has made no file that matches %q; it has made %s%s", j.Job.Short(), pattern, names, advice)
}

// inputNames finds files that would get the same name in the work directory of a task.
type inputNames struct {
	owners  map[string]nameOwner
	clashes tree.NameList
	between string // the owners of the first of the clashes
}

// nameOwner is a file of a job. The zero nameOwner stands for a file that was sent with the task.
type nameOwner struct {
	job  tasks.ID
	file *JobFile
}

func (o nameOwner) String() string {
	if o.file == nil {
		return "a file that was sent with the task"
	}
	return fmt.Sprintf("%.200q of %s", o.file.givenName(), o.job.Short())
}

// newInputNames returns the names of the files that were sent with a task.
func newInputNames(t *tasks.Task) *inputNames {
	n := &inputNames{owners: map[string]nameOwner{}}
	for i := range t.Inputs {
		n.owners[path.Clean(t.Inputs[i].Name)] = nameOwner{}
	}
	if t.Kind == tasks.File {
		n.owners[path.Clean(t.Name)] = nameOwner{}
	}
	return n
}

// claim gives a file of a job its name, and reports whether the name was free. A second file with the same content is no clash.
func (n *inputNames) claim(job tasks.ID, f *JobFile) bool {
	first, taken := n.owners[f.Name]
	if !taken {
		n.owners[f.Name] = nameOwner{job, f}
		return true
	}
	if first.file != nil && first.file.Blob == f.Blob && bytes.Equal(first.file.Inline, f.Inline) {
		return false
	}

	if n.clashes.Count == 0 {
		n.between = fmt.Sprintf("%s and %s", first, nameOwner{job, f})
	}
	n.clashes.Add(f.Name)
	return false
}

// err returns an error if there are clashes.
func (n *inputNames) err() error {
	const remedy = "give the files different names, or narrow the patterns of -in"
	switch n.clashes.Count {
	case 0:
		return nil
	case 1:
		return fmt.Errorf("%s both get the name %s; %s", n.between, n.clashes, remedy)
	}
	return fmt.Errorf("%s get the same name; the names that collide are %s; %s", n.between, n.clashes, remedy)
}
