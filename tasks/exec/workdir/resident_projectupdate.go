package workdir

import (
	"context"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/laidout"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// projectState describes the version of a project that is in a Resident's directory.
type projectState struct {
	parts   map[uint64]*laidout.List // by laidout.ContentOf
	entries map[string]partEntry
	missing map[string]bool // entries that must be written before the next call
}

type partEntry struct {
	*laidout.Entry
	part uint64
}

// change switches the state to the version of the project that consists of parts. It returns the
// names of the entries that must be removed.
func (s *projectState) change(ctx context.Context, a *execution.Attempt, parts []*tasks.Content) (outdated []string, _ error) {
	current := make(map[uint64]*laidout.List, len(parts))
	for _, part := range parts {
		key := laidout.ContentOf(part)
		if current[key] = s.parts[key]; current[key] != nil {
			continue
		}

		list, err := listPart(ctx, a, part, "")
		if err != nil {
			return nil, err
		}
		current[key] = list
		outdated = append(outdated, s.addEntries(list, key)...)
	}

	for key, list := range s.parts {
		for i := 0; i < len(list.Entries) && current[key] == nil; i++ {
			if name := list.Entries[i].Name; s.entries[name].part == key {
				delete(s.entries, name)
				delete(s.missing, name)
				outdated = append(outdated, name)
			}
		}
	}

	s.parts = current
	return outdated, nil
}

// addEntries records the entries of a new part, and marks the new or changed ones as missing. It
// returns the names that must be removed before they are written.
func (s *projectState) addEntries(list *laidout.List, part uint64) (outdated []string) {
	for i := range list.Entries {
		e := &list.Entries[i]
		old, had := s.entries[e.Name]
		s.entries[e.Name] = partEntry{e, part}

		if had && old.Mode == e.Mode && (e.Mode.IsDir() || old.Content == e.Content && old.ModTime.Equal(e.ModTime)) {
			continue
		}

		s.missing[e.Name] = true
		if mayMerge := e.Mode.IsDir() && (!had || old.Mode.IsDir()); !mayMerge {
			outdated = append(outdated, e.Name)
		}
	}
	return outdated
}

// UpdateProject updates the project's files to the version that an attempt needs. It does nothing
// without a project. Call it before Place. After an error, the directory must not serve any more
// calls.
func (r *Resident) UpdateProject(ctx context.Context, a *execution.Attempt) error {
	if r.project == nil {
		return nil
	}

	s := &r.project.state
	if s.entries == nil {
		*s = projectState{entries: map[string]partEntry{}, missing: map[string]bool{}}
		if _, err := s.change(ctx, a, r.dir.parts); err != nil {
			return err
		}
		clear(s.missing)
	}

	parts := partsOf(a.Task)
	outdated, err := s.change(ctx, a, parts)
	if err != nil || len(outdated)+len(s.missing)+len(r.project.waiting) == 0 {
		return err
	}

	own := *a
	if r.spec.User != nil {
		own.Open = openAsAgent(a.Open)
	}
	return process.AsUser(r.spec.User, func() error {
		isCovered := func(name string) bool { return r.dir.covered.covers(&filetree.Entry{Name: name}) }
		if err := r.removeAll(slices.DeleteFunc(outdated, isCovered)); err != nil {
			return internal("update the project", err)
		}
		if err := r.writeMissing(ctx, &own, parts); err != nil {
			return err
		}
		return r.putBackOpenFiles()
	})
}

// removeAll removes the named entries. It removes a directory before the entries in it, because a
// link may have replaced that directory.
func (r *Resident) removeAll(names []string) error {
	slices.Sort(names)
	for _, name := range names {
		if err := r.setAsideOpenFiles(name); err != nil {
			return err
		}
		if err := r.work.RemoveAll(name); err != nil {
			return err
		}
	}
	return nil
}

func (r *Resident) writeMissing(ctx context.Context, a *execution.Attempt, parts []*tasks.Content) error {
	defer awaitForks()

	s := &r.project.state
	needed := map[uint64]bool{}
	for name := range s.missing {
		needed[s.entries[name].part] = true
	}

	u := filetree.NewUnpacker(r.work)
	u.Outside = true
	u.Only = func(e *filetree.Entry) bool { return s.missing[e.Name] && !r.dir.covered.covers(e) }

	for _, part := range parts {
		if !needed[laidout.ContentOf(part)] {
			continue
		}
		if err := unpackPart(ctx, a, u, part, nil); err != nil {
			return err
		}
	}

	clear(s.missing)
	return treeError(u.Finish())
}
