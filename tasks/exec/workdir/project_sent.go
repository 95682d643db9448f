package workdir

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// sentLayers returns the sets of files that were uploaded for t, each in the form of a task: first
// t's own, and then its setup's.
func sentLayers(t *tasks.Task) []*tasks.Task {
	// A function call's parts contain the whole project, and may be newer than its setup's parts.
	if t.Setup == nil || t.Callee != nil && slices.ContainsFunc(t.Inputs, project.IsPart) {
		return []*tasks.Task{t}
	}
	return []*tasks.Task{t, {Added: tasks.Added{Project: t.Project}, Inputs: t.Setup.Inputs, Tree: t.Setup.Tree}}
}

// partsOf returns the project parts of a task and of its setup.
func partsOf(t *tasks.Task) (all []*tasks.Content) {
	for _, layer := range sentLayers(t) {
		parts, _ := project.Divide(layer)
		all = append(all, parts...)
	}
	return all
}

// sentEntry is the state of a file, directory or link at the time it was uploaded.
type sentEntry struct {
	filetree.Former
	modTime time.Time
	covered *filetree.Former // the project's file that this input overrides, or nil

	contents []byte // set only if isComparedGitFile is true
}

// sentSearch looks up entries in the files that were uploaded for a task. It reads only the data of
// the wanted entries.
type sentSearch struct {
	ctx    context.Context
	a      *execution.Attempt
	layout *layout // may be nil

	wanted map[string]bool // not found in the parts yet
	found  map[string]*sentEntry
}

// findSent returns the uploaded state of each of the names that was uploaded with the attempt. l
// may be nil.
func findSent(ctx context.Context, a *execution.Attempt, l *layout, names []string) (map[string]*sentEntry, error) {
	s := &sentSearch{ctx: ctx, a: a, layout: l, wanted: map[string]bool{}, found: map[string]*sentEntry{}}
	for _, name := range names {
		s.wanted[name] = true
	}

	for _, layer := range sentLayers(a.Task) {
		parts, _ := project.Divide(layer)
		s.searchInputs(project.WithoutProject(layer.Inputs), true)

		if err := s.searchTree(layer.Tree); err != nil {
			return nil, err
		}
		s.searchInputs(project.LooseFiles(layer.Inputs), false)

		search := s.searchParts
		if layer == a.Task && l.isKept() && len(l.parts) == len(parts) {
			search = s.searchListedParts
		}
		if err := search(parts); err != nil {
			return nil, err
		}
	}
	return s.found, nil
}

func (s *sentSearch) add(e *sentEntry) {
	if above := s.found[e.Name]; above == nil {
		s.found[e.Name] = e
	} else if !e.Added {
		above.covered = &e.Former
	}

	if !e.Added {
		delete(s.wanted, e.Name)
	}
}

func (s *sentSearch) searchInputs(inputs []tasks.Input, areAdded bool) {
	for _, in := range inputs {
		f := filetree.Former{Name: path.Clean(in.Name), Mode: cmp.Or(fs.FileMode(in.Mode), defaultMode), Size: in.Len(), Added: areAdded}
		if !s.wanted[f.Name] {
			continue
		}

		f.Sum = string(in.Inline)
		if f.Mode.IsRegular() {
			f.Sum = fmt.Sprintf("%x", digest.OfContent(&in.Content))
		}
		s.add(&sentEntry{Former: f, modTime: in.ModTime})
	}
}

// searchTree searches the packed tree of a task's additional inputs. packed may be nil.
func (s *sentSearch) searchTree(packed *tasks.Content) error {
	if packed == nil || len(s.wanted) == 0 {
		return nil
	}

	firstNames := map[string]string{} // maps each wanted hard link to its file's first name
	listed := map[string]bool{}
	err := s.read(packed, nil, func(r *filetree.Reader, e *filetree.Entry) error {
		if e.Same == "" {
			listed[e.Name] = true
			return s.addIfWanted(r, e, true)
		}
		if s.wanted[e.Name] && listed[e.Same] {
			firstNames[e.Name] = e.Same
		}
		return nil
	})
	if err != nil || len(firstNames) == 0 {
		return err
	}

	firsts, err := findSent(s.ctx, s.a, s.layout, slices.Collect(maps.Values(firstNames)))
	for name, first := range firstNames {
		if firsts[first] != nil {
			link := *firsts[first]
			link.Name = name
			link.covered = nil
			s.add(&link)
		}
	}
	return err
}

// searchListedParts searches parts whose entries the layout has listed, which lets it read only the
// wanted entries.
func (s *sentSearch) searchListedParts(parts []*tasks.Content) error {
	add := func(r *filetree.Reader, e *filetree.Entry) error { return s.addIfWanted(r, e, false) }

	for i, extents := range s.layout.extentsOf(slices.Collect(maps.Keys(s.wanted))) {
		if extents == nil {
			continue
		}
		if err := s.read(parts[i], extents, add); err != nil {
			return err
		}
	}
	return nil
}

func (s *sentSearch) searchParts(parts []*tasks.Content) error {
	add := func(r *filetree.Reader, e *filetree.Entry) error { return s.addIfWanted(r, e, false) }
	for i := 0; i < len(parts) && len(s.wanted) > 0; i++ {
		if err := s.read(parts[i], nil, add); err != nil {
			return err
		}
	}
	return nil
}

func (s *sentSearch) addIfWanted(r *filetree.Reader, e *filetree.Entry, isAdded bool) (err error) {
	if !s.wanted[e.Name] || e.Apart {
		return nil
	}

	f := filetree.Former{Name: e.Name, Mode: e.Mode, Size: e.Size, Sum: e.Target, Added: isAdded}
	sent := &sentEntry{Former: f, modTime: e.ModTime}
	if !isAdded {
		sent.modTime = taskTimesOf(s.ctx).of(e.Name, e.ModTime)
	}

	switch sum, isKnown := r.Sum(); {
	case !e.Mode.IsRegular():
	case isComparedGitFile(e.Name, e.Size):
		var contents bytes.Buffer
		sent.Sum, err = filetree.SumOf(io.TeeReader(r.File(e), &contents))
		sent.contents = contents.Bytes()
	case isKnown && r.DataRanges() == nil:
		sent.Sum = hex.EncodeToString(sum[:])
	default:
		sent.Sum, err = filetree.SumOf(r.File(e))
	}

	s.add(sent)
	return err
}

// read calls do for the entries at the given extents of a packed tree, or for all entries if
// only is nil.
func (s *sentSearch) read(packed *tasks.Content, only []filetree.Extent, do func(*filetree.Reader, *filetree.Entry) error) error {
	from, err := openContent(s.ctx, s.a, packed, projectContents)
	if err != nil {
		return err
	}
	defer from.Close()

	for r := filetree.NewReaderOfSize(extract(from, only), packed.Len()); s.ctx.Err() == nil; {
		e, note, err := r.Next()
		if err == nil && note == "" {
			err = do(r, &e)
		}

		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return context.Cause(s.ctx)
}
