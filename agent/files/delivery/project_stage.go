package delivery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// projectStage receives all changes of a task with a project, before any is applied.
type projectStage struct {
	w    *ResultWriter
	task *api.TaskStatus
	top  string
	dir  string // empty: it is not made yet

	changes *inplace.Changes
	byName  map[string]inplace.Entry // also the unwanted ones, to which a hard link may lead
	notes   []string
	staged  int
}

func (s *projectStage) open() (err error) {
	if s.dir != "" {
		return nil
	}
	if err := os.MkdirAll(s.top, 0o777); err != nil {
		return err
	}

	s.dir, err = s.w.stage(s.top)
	return err
}

func (s *projectStage) remove() {
	os.RemoveAll(s.dir) // after an error, a later run removes it
}

// receive reads the tree of the task, and lists its entries as the outputs.
func (s *projectStage) receive(ctx context.Context) error {
	apart := map[string]*api.OutputStatus{}
	for _, out := range s.task.Outputs {
		apart[out.FullName()] = &out
	}

	packed := apart["."]
	if packed == nil { // the worker has failed while it collected them
		return nil
	}
	content, err := s.w.openContent(ctx, s.task.ID, packed)
	if err != nil {
		return err
	}
	defer content.Close()

	origin := s.task.Origin.Unescaped()
	r := tree.NewReaderOfSize(content, packed.Size)
	r.EachFormer = func(f *tree.Former) {
		f.Removed = f.Removed && len(origin.Outputs) == 0
		s.changes.Formers = append(s.changes.Formers, f)
	}

	for s.task.Outputs = nil; ctx.Err() == nil; {
		e, note, err := r.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return writeError{err}
		case note != "":
			s.notes = append(s.notes, note)
			continue
		}

		if err := s.add(ctx, r, &e, apart[e.Name], s.wants(&origin, e.Name)); err != nil {
			return explainStaging(e.Name, tree.WithoutTemporary(err))
		}
	}
	return context.Cause(ctx)
}

func explainStaging(name string, err error) error {
	var unfit NoRoomError
	if isUnfit := unfit.add(name, err); isUnfit {
		return fmt.Errorf("%w, so no change of the task was applied", &unfit)
	}
	return writeError{&tree.PathError{Name: name, Err: err}}
}

// wants reports whether an entry is selected. A task may fail after its worker has packed all its changes.
func (s *projectStage) wants(origin *tasks.Origin, name string) bool {
	selects := func(pattern string) bool { return tree.Selects(pattern, name) }
	if s.changes.HasFailed && !slices.ContainsFunc(origin.OutputsAlways, selects) {
		return false
	}
	return s.w.wants(name)
}

// add stages the current entry of r. apart is the output with its name, or nil.
func (s *projectStage) add(ctx context.Context, r *tree.Reader, e *tree.Entry, apart *api.OutputStatus, isWanted bool) error {
	e.Mode = e.ModeWith(umask)
	s.task.Outputs = append(s.task.Outputs, listedOutput(e))
	if e.Apart && !isWanted {
		return nil
	}

	entry := inplace.Entry{Name: e.Name, Mode: e.Mode, ModTime: e.ModTime, NoPermissions: e.NoPermissions}
	if !e.Mode.IsDir() {
		if err := s.open(); err != nil {
			return err
		}

		s.staged++
		entry.Staged = tree.TemporaryPrefix + strconv.Itoa(s.staged)
		if err := s.create(ctx, filepath.Join(s.dir, entry.Staged), r, e, apart); err != nil {
			return err
		}
	}

	s.byName[e.Name] = entry
	if isWanted {
		s.changes.Entries = append(s.changes.Entries, entry)
	}
	return nil
}

func (s *projectStage) create(ctx context.Context, at string, r *tree.Reader, e *tree.Entry, apart *api.OutputStatus) error {
	switch {
	case e.Mode.Type() == fs.ModeSymlink:
		defer markReturned(at, e.ModTime)
		return os.Symlink(filepath.FromSlash(e.Target), at)
	case e.Same != "":
		return s.createHardLink(at, e)
	case !e.Apart:
		return createFile(at, e, func(to *os.File) error { return tree.CopyContent(to, r, e) })
	case apart == nil:
		return errors.New("the worker has not sent its content")
	}

	content, err := s.w.openContent(ctx, s.task.ID, apart)
	if err != nil {
		return err
	}
	defer content.Close()
	return createFile(at, e, func(to *os.File) error { return tree.CopyExactly(to, content, apart.Size) })
}

// createHardLink makes a copy on a disk without hard links.
func (s *projectStage) createHardLink(at string, e *tree.Entry) error {
	first, found := s.byName[e.Same]
	if !found || !first.Mode.IsRegular() {
		return fmt.Errorf("it is a hard link to %.200q, which has not arrived", e.Same)
	}

	from := filepath.Join(s.dir, first.Staged)
	if err := os.Link(from, at); err == nil {
		return nil
	}

	content, err := os.Open(from)
	if err != nil {
		return err
	}
	defer content.Close()
	return createFile(at, e, func(to *os.File) error { return tree.CopyExactly(to, content, e.Size) })
}
