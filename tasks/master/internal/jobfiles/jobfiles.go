// Package jobfiles selects the files of earlier jobs that a task gets as inputs.
//
// The journal stores the exported fields of File and Set by name, so they must not be renamed.
// Package record describes the format.
package jobfiles

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// File is a file of an earlier job. Its Name is its path in the work directory of a later task.
type File struct {
	tasks.Input
	// Given is the path under which the producing task wrote the file, or empty if that equals
	// Name. The two differ if the file was placed in a per-task directory, or comes from a failed
	// task.
	Given string `codec:",omitempty"`
	// Version identifies the temporary files of the producing task. It is nil if that task left
	// none.
	Version *Version `codec:",omitempty"`

	// Basis lists the versions of the temporary files that the producing task used, in the format
	// of EncodeVersions.
	Basis string `codec:",omitempty"`
	// Doubt is set if the file comes from a task whose success is doubtful, either directly or
	// through other jobs. It is the id of that task.
	Doubt string `codec:",omitempty"`
}

func (f *File) givenName() string { return cmp.Or(f.Given, f.Name) }

// Set contains the files of an earlier job, sorted by name. It is not safe for concurrent use.
type Set struct {
	Job   tasks.ID
	Files []File

	byGiven  []*File           // Files sorted by given name; built on first use
	hasDoubt *bool             // cached by HaveDoubt
	digests  map[uint64]uint64 // Version.Digest by Version.Maker; built on first use
}

// EachContent calls do with the content of each of the jobs' files that is stored as a blob.
func EachContent(jobs []Set, do func(*tasks.Content)) {
	for _, j := range jobs {
		for _, c := range j.Contents() {
			do(c)
		}
	}
}

// Contents returns the contents of the files that are stored as blobs rather than inline.
func (j *Set) Contents() (all []*tasks.Content) {
	for i := range j.Files {
		if j.Files[i].Blob != "" {
			all = append(all, &j.Files[i].Content)
		}
	}
	return all
}

// AddTo resolves t.JobInputs: it adds the files that their patterns select to the task's inputs,
// and clears t.JobInputs. It returns an error if a pattern selects no file, or if different files
// would get the same name. A conflict with a name in the task's Tree is left for the worker to
// reject.
func AddTo(t *tasks.Task, jobs []Set) error {
	own := t.JobInputs
	t.JobInputs = nil
	if t.Setup == nil || !t.Setup.Apart {
		return addFiles(t, own, jobs)
	}

	shared := slices.DeleteFunc(slices.Clone(own), func(in tasks.JobInput) bool { return !in.ForSetup })
	own = slices.DeleteFunc(slices.Clone(own), func(in tasks.JobInput) bool { return in.ForSetup })

	setup := tasks.Task{Inputs: t.Setup.Inputs}
	if err := addFiles(&setup, shared, jobs); err != nil {
		return err
	}
	t.Setup.Inputs = setup.Inputs
	return addFiles(t, own, jobs)
}

// addFiles adds the files that inputs select to the Inputs of t.
func addFiles(t *tasks.Task, inputs []tasks.JobInput, jobs []Set) error {
	byID := make(map[tasks.ID]*Set, len(inputs))
	for _, in := range inputs {
		byID[in.Job] = nil
	}
	for i := range jobs {
		if _, isNamed := byID[jobs[i].Job]; isNamed {
			byID[jobs[i].Job] = &jobs[i]
		}
	}

	names := newInputNames(t)
	for _, in := range inputs {
		job := byID[in.Job]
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
	return names.err()
}

// matching returns the files that match a pattern, or are below a directory that does.
//
// The pattern is normally matched against the names that the producing tasks gave their files. If
// it contains a slash or matches none of those, it is also matched against the names in the work
// directory, such as n1/report or a.txt.failed. This keeps n* from selecting every file from the
// worker n1.
func (j *Set) matching(pattern string) []*File {
	files := j.withGivenName(pattern)
	if len(files) > 0 && !strings.Contains(path.Clean(pattern), "/") {
		return files
	}

	for _, f := range j.withName(pattern) {
		if !filetree.Matches(pattern, f.givenName()) {
			files = append(files, f)
		}
	}
	return files
}

// withGivenName returns the files whose given names match a pattern.
func (j *Set) withGivenName(pattern string) (files []*File) {
	if j.byGiven == nil {
		for i := range j.Files {
			j.byGiven = append(j.byGiven, &j.Files[i])
		}
		slices.SortStableFunc(j.byGiven, func(a, b *File) int { return strings.Compare(a.givenName(), b.givenName()) })
	}

	for _, i := range matchSorted(j.byGiven, (*File).givenName, pattern) {
		files = append(files, j.byGiven[i])
	}
	return files
}

// withName returns the files whose names in the work directory match a pattern.
func (j *Set) withName(pattern string) (files []*File) {
	for _, i := range matchSorted(j.Files, func(f File) string { return f.Name }, pattern) {
		files = append(files, &j.Files[i])
	}
	return files
}

// matchSorted returns the positions of the elements whose names match a pattern. The list must be
// sorted by name. Only the names that start with the pattern's literal prefix are examined, which
// matters when each task of a large map has its own pattern.
func matchSorted[E any](list []E, name func(E) string, pattern string) (positions []int) {
	prefix := path.Clean(pattern)
	prefix = prefix[:strings.IndexAny(prefix+"*", `*?[\`)]
	first, _ := slices.BinarySearchFunc(list, prefix, func(e E, s string) int { return strings.Compare(name(e), s) })

	for i := first; i < len(list) && strings.HasPrefix(name(list[i]), prefix); i++ {
		if filetree.Matches(pattern, name(list[i])) {
			positions = append(positions, i)
		}
	}
	return positions
}

// noMatch returns the error for a pattern that selects no file.
func (j *Set) noMatch(pattern string) error {
	if len(j.Files) == 0 {
		return fmt.Errorf("job %s produced no files, so nothing matches %q; note: a job keeps only the files that match its -out", j.Job.Short(), pattern)
	}

	var names filetree.NameList
	for i := range j.Files[:min(len(j.Files), filetree.MaxListedNames)] {
		names.Add(j.Files[i].Name)
	}
	names.Count = len(j.Files)

	advice := ""
	if strings.Contains(pattern, ":") {
		advice = "; hint: remove :NAME, because a job's files can't be renamed"
	}
	return fmt.Errorf("no file of job %s matches %q; note: it produced %s%s", j.Job.Short(), pattern, names, advice)
}

// inputNames finds files that would get the same name in the work directory of a task.
type inputNames struct {
	owners  map[string]nameOwner
	clashes filetree.NameList
	between string // describes the two files of the first clash
}

// nameOwner identifies the file that has taken a name, and the job that it comes from. The zero
// value stands for a file that was uploaded with the task.
type nameOwner struct {
	job  tasks.ID
	file *File
}

func (o nameOwner) String() string {
	if o.file == nil {
		return "an uploaded file"
	}
	return fmt.Sprintf("%.200q of %s", o.file.givenName(), o.job.Short())
}

// newInputNames returns an inputNames in which the names of t's uploaded files are already taken.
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

// claim reserves f's name and reports whether the name was free. If a file with different contents
// has already taken it, claim records a clash.
func (n *inputNames) claim(job tasks.ID, f *File) bool {
	first, taken := n.owners[f.Name]
	if !taken {
		n.owners[f.Name] = nameOwner{job, f}
		return true
	}
	if fs.FileMode(f.Mode).IsDir() { // the directory is empty, so skipping it loses nothing
		return false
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
	const remedy = "give the files different names, or use narrower -in patterns"
	switch n.clashes.Count {
	case 0:
		return nil
	case 1:
		return fmt.Errorf("%s would both be named %s; hint: %s", n.between, n.clashes, remedy)
	}
	return fmt.Errorf("%s would have the same name; note: the conflicting names are %s; hint: %s", n.between, n.clashes, remedy)
}
