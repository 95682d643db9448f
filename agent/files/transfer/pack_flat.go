package transfer

import (
	"io/fs"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// PackFlat packs files like PackInputs, but makes each file and directory a separate input instead
// of using a tree. That requires that there are at most limit entries, that tasks.Input can
// describe all of them, and that isFree accepts each file's name. Otherwise PackFlat returns false
// and changes nothing.
func (p *Packer) PackFlat(into Files, all []InputFile, s Selection, limit int, isFree func(name string) bool) (packed bool, _ error) {
	dirs := statDirs(all)
	entries, paths := s.listFlat(all, limit)
	collides := func(e filetree.Entry) bool {
		isInput := slices.ContainsFunc(*into.Inputs, func(in tasks.Input) bool { return in.Name == e.Name })
		return isInput || !e.Mode.IsDir() && !isFree(e.Name)
	}
	if entries == nil || slices.ContainsFunc(entries, collides) {
		return false, nil
	}
	if err := s.survey(all); err != nil {
		return false, err
	}

	p.Inputs = append(p.Inputs, all...)
	p.dirs = append(p.dirs, dirs...)
	*into.Inputs = slices.Grow(slices.Clip(*into.Inputs), len(entries)) // p keeps pointers into it until the uploads finish
	for _, e := range entries {
		*into.Inputs = append(*into.Inputs, tasks.Input{Name: e.Name, Mode: uint32(e.Mode), ModTime: e.ModTime})
		if e.Mode.IsDir() {
			continue
		}

		if _, err := p.PackFile(paths[e.Name], &(*into.Inputs)[len(*into.Inputs)-1].Content); err != nil {
			return false, err
		}
	}
	return true, nil
}

// listFlat returns the entries for PackFlat, and the local path of each file by name. It returns
// nil if the files need a tree, or after an error, which PackInputs will then report.
func (s Selection) listFlat(all []InputFile, limit int) (entries []filetree.Entry, paths map[string]string) {
	paths = map[string]string{}
	isPlain := true
	nameBytes := 0
	seen := map[string]bool{}

	to := filetree.NewLister(func(e *filetree.Entry, path string, st fs.FileInfo) {
		isInput := e.Mode.IsDir() || path != "" && !filetree.HasHoles(st)
		isPlain = isPlain && isInput && e.Mode.Perm() != 0 && tasks.CheckName(e.Name) == nil && !seen[e.Name]
		if !isPlain || len(entries) > limit {
			return
		}

		e.Mode = filetree.ModeToSend(e.Mode)
		entries = append(entries, *e)
		paths[e.Name] = path
		seen[e.Name] = true
		nameBytes += len(e.Name)
	})
	to.Note = func(string) { isPlain = false }

	// The names must also fit into a task.
	if err := s.addAll(to, all, s.Filter.Open); err != nil || !isPlain || len(entries) > limit || nameBytes > MaxInlineTotal {
		return nil, nil
	}
	return entries, paths
}
