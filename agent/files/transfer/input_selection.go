package transfer

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/uploaded"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Selection decides which files in directories are uploaded.
type Selection struct {
	Filter *omit.Filter
	// Skip, if not nil, reports whether to leave out a file that Filter allows.
	Skip func(path, name string) bool
}

// PackInputs adds files and directories to a task or a setup.
func (p *Packer) PackInputs(into Files, all []InputFile, s Selection) error {
	p.Inputs = append(p.Inputs, all...)

	var inTree []InputFile
	joined := p.filesToJoin(into, all)
	*into.Inputs = slices.Grow(*into.Inputs, len(all)) // p keeps pointers into it until the uploads finish
	for _, in := range all {
		st, err := os.Stat(in.Path)
		switch {
		case err != nil:
			return ExplainMissingInput(in, err)
		case !st.IsDir() && !st.Mode().IsRegular():
			return fmt.Errorf("%s is not a regular file", in.Path)
		case !st.IsDir() && in.Name == ".":
			return fmt.Errorf(`can't upload the file %s as "."; hint: give it a name with -in FILE:NAME`, in.Path)
		case in.Name == p.Script && !st.IsDir(): // the script must be a separate input; the agent doesn't search the tree
		case NeedsTree(in) || len(all) > MaxSeparateFiles || joined[in]:
			inTree = append(inTree, in)
			continue
		}

		*into.Inputs = append(*into.Inputs, tasks.Input{Name: in.Name})
		to := &(*into.Inputs)[len(*into.Inputs)-1]
		if in.Name == p.Script {
			err = p.PackScript(in.Path, &to.Content)
		} else {
			st, err = p.PackFile(in.Path, &to.Content)
		}
		if err != nil {
			return err
		}

		to.Mode = uint32(filetree.InputMode(in.Path, st.Mode()).Perm())
		to.ModTime = st.ModTime()
	}

	if len(inTree) == 0 {
		return nil
	}
	if *into.Tree != nil {
		return errors.New("the -task file already has a tree of input directories; hint: list those directories with -in instead")
	}

	p.dirs = append(p.dirs, statDirs(inTree)...)
	if p.Describe != nil {
		if err := s.survey(inTree); err != nil {
			return err
		}
	}
	return p.packTree(into, inTree, s)
}

// minJoinedFiles is the minimum number of small files for JoinsSmallFiles to take effect.
const minJoinedFiles = 16

// filesToJoin returns the small files that JoinsSmallFiles moves into the tree.
func (p *Packer) filesToJoin(into Files, all []InputFile) map[InputFile]bool {
	if !p.JoinsSmallFiles || *into.Tree != nil {
		return nil
	}

	small := map[InputFile]bool{}
	links := filetree.Links{} // hard-linked names must stay separate files on the worker
	for _, in := range all {
		st, err := os.Lstat(in.Path)
		hasOwnBytes := err == nil && st.Mode().IsRegular() && st.Size() > 0 // files below /proc have no size
		if hasOwnBytes && st.Size() <= tasks.MaxInlineBytes && links.First(st, in.Name) == "" {
			small[in] = true
		}
	}

	if len(small) < minJoinedFiles {
		return nil
	}
	return small
}

// NeedsTree reports whether a file must be packed into the task's tree, because tasks.Input cannot
// describe it. That applies to a directory, a sparse file, and a name that is not valid text.
func NeedsTree(in InputFile) bool {
	st, err := os.Stat(in.Path)
	return err == nil && (st.IsDir() || filetree.HasHoles(st) || tasks.CheckName(in.Name) != nil)
}

// IsDir reports whether a value of -in is a directory.
func IsDir(in InputFile) bool {
	st, err := os.Stat(in.Path)
	return err == nil && st.IsDir()
}

// survey collects the filter's warnings about files that will be listed later or repeatedly.
func (s Selection) survey(files []InputFile) error {
	to := filetree.NewLister(func(*filetree.Entry, string, fs.FileInfo) {})
	to.Note = func(string) {}
	return s.addAll(to, files, s.Filter.Survey)
}

// addAll calls addToTree for each of files, with the Walk that walk returns for it.
func (s Selection) addAll(to *filetree.Packer, files []InputFile, walk func(omit.Dir) *omit.Walk) error {
	for _, in := range files {
		open := walk
		if !IsDir(in) {
			open = s.Filter.Open
		}
		if err := s.addToTree(to, in, open(omit.Dir{Path: in.Path, Name: in.Name})); err != nil {
			return err
		}
	}
	return nil
}

// addToTree adds a file, or a directory without the files that walk omits.
func (s Selection) addToTree(to *filetree.Packer, in InputFile, walk *omit.Walk) error {
	to.CopyOutside = walk.CopiesLinks()
	to.Skip = func(file, name string) bool {
		below := name
		if in.Name != "." {
			below = strings.TrimPrefix(name, in.Name+"/")
		}

		if walk.Omits(below) || s.Skip != nil && s.Skip(file, name) {
			return true
		}
		walk.Sends(below)
		return false
	}

	if err := to.Add(in.Path, in.Name); err != nil {
		return explainUnreadable(err, in)
	}
	return walk.Err()
}

// explainUnreadable adds the remedy to the error about a file within a directory that the user may not read.
func explainUnreadable(err error, in InputFile) error {
	if at, ok := errors.AsType[*fs.PathError](err); ok && at.Path != in.Path && errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; hint: make it readable, or leave it out with -exclude", err)
	}
	return err
}

// NamedSources maps the names of files to their absolute paths. It omits the last ones if they
// don't all fit in a uploaded.Sources.
func NamedSources(files []InputFile) uploaded.Sources {
	sources := uploaded.Sources{}
	for _, f := range files {
		abs, err := filepath.Abs(f.Path)
		if err != nil {
			continue
		}

		sources[f.Name] = filepath.ToSlash(abs)
		if sources.String() == "" {
			delete(sources, f.Name)
			break
		}
	}
	return sources
}

// DirsOf returns the directories among files.
func DirsOf(files []InputFile) (dirs []omit.Dir) {
	for _, in := range files {
		if IsDir(in) {
			dirs = append(dirs, omit.Dir{Path: in.Path, Name: in.Name})
		}
	}
	return dirs
}

// ExplainMissingInput adds advice to the error about a file of -in that looks like ID:PATTERN.
func ExplainMissingInput(in InputFile, err error) error {
	job, _, _ := strings.Cut(in.Path, ":")
	_, notID := tasks.ParseEnding(job)
	looksLikeID := notID == nil && len(job) >= len(tasks.ID{}.Short())
	hasColon := in.Name != job

	if !errors.Is(err, fs.ErrNotExist) || !looksLikeID || !hasColon {
		return err
	}
	return fmt.Errorf("%w; hint: if %s is a job whose files the task needs, add -after %s", err, job, job)
}
