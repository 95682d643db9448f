package delivery

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/agent/files/projectdir"
	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// projectSite implements site for one task's changes to a project. All files are staged in one
// temporary directory at the top of the project.
type projectSite struct {
	top       string
	origin    tasks.Origin
	hasFailed bool
	isAlways  bool
	isCopy    bool // top needn't be the project

	results      *sums.Index // cached by hasAlready
	exists       bool
	omittedLinks filetree.NameList
}

// admit drops everything but the -out-always files if the task failed, unless isAlways is set. The
// worker can't be relied on for that, because a task may fail after all its changes were packed.
func (p *projectSite) admit(f *arrival) error {
	selects := func(pattern string) bool { return filetree.Selects(pattern, f.Name) }
	if p.hasFailed && !p.isAlways && !slices.ContainsFunc(p.origin.OutputsAlways, selects) {
		f.isWanted = false
	}
	return nil
}

func (p *projectSite) dirNear(*arrival) (string, error) {
	if !p.exists {
		if err := os.MkdirAll(p.top, 0o777); err != nil {
			return "", err
		}
		p.exists = true
	}
	return p.top, nil
}

func (p *projectSite) hasAlready(s *stage, f *arrival) bool {
	wasSent := func(sent *filetree.Former) bool { return sent.Name == f.Name && sent.Sum == f.hash && !sent.Added }
	isAsSent := f.hash != "" && slices.ContainsFunc(s.formers, wasSent)
	if p.isCopy || !isAsSent || s.hasHardLinkTo(f) { // a hard link needs the staged file
		return false
	}

	if p.results == nil {
		p.results = projectdir.OpenResults(p.top)
	}
	sum, isKnown := p.results.Remembered(filepath.Join(p.top, f.Name))
	return isKnown && hex.EncodeToString(sum[:]) == f.hash
}

func (p *projectSite) stageDir(s *stage) (string, error) {
	top, err := p.dirNear(nil)
	if err != nil {
		return "", err
	}
	return s.dirIn(top)
}

// stageChanges downloads the task's changes into s. It fails unless all of them were staged.
func (p *projectSite) stageChanges(ctx context.Context, s *stage) (*inplace.Changes, error) {
	if err := s.receive(ctx); err != nil {
		return nil, err
	}

	s.each(s.stageHardLink, isHardLink)
	if err := p.screenRepositories(s); err != nil {
		return nil, err
	}
	for _, f := range s.formers {
		f.Removed = f.Removed && len(p.origin.Outputs) == 0
	}
	p.keepWorkingVirtualenvs(s)
	s.each(func(f *arrival) error { return p.stageLink(s, f) }, isSymbolicLink)

	c := &inplace.Changes{Task: idOf(s.task), Run: s.task.Run, Index: s.task.Index, HasFailed: p.hasFailed, IsAlways: p.isAlways, Formers: s.formers}
	s.each(func(f *arrival) error { return addEntry(c, f) }, func(*arrival) bool { return true })

	_, err := s.report()
	if len(s.unfit.names) > 0 {
		err = fmt.Errorf("%w, so none of the task's changes were applied", err)
	}
	return c, err
}

// stageLink stages a symbolic link, or skips it if the file system doesn't support links. A retry
// wouldn't help in that case, so the other changes are still applied.
func (p *projectSite) stageLink(s *stage, f *arrival) error {
	_, err := s.stageLink(f, filepath.FromSlash(f.Target))
	if !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, syscall.EPERM) {
		return err
	}

	f.isWanted = false
	p.omittedLinks.Add(f.Name)
	return nil
}

// omission returns the error for the links that stageLink has left out.
func (p *projectSite) omission() error {
	if p.omittedLinks.Count == 0 {
		return nil
	}
	return fmt.Errorf("can't create %s, because this disk doesn't support symbolic links; note: nothing was removed; hint: have the task copy the files instead", p.omittedLinks)
}

func addEntry(c *inplace.Changes, f *arrival) error {
	entry := inplace.Entry{Name: f.Name, Mode: f.Mode, ModTime: f.ModTime, Size: f.Size, NoPermissions: f.NoPermissions, Hash: f.hash}

	switch {
	case f.Mode.IsDir(), f.isOnlyTouched:
	case f.staged == "":
		return fmt.Errorf("%s: the worker didn't send its contents", f.Name)
	default:
		entry.Staged = filepath.Base(f.staged)
	}

	c.Entries = append(c.Entries, entry)
	return nil
}
