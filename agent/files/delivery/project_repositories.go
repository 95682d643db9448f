package delivery

import (
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks/project/gitdir"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// screenRepositories drops everything except repository data, as defined by package gitdir, from
// the .git directories that a task returned. It doesn't trust the worker to have done so. The entry
// for a .git itself is kept only if that repository can't be delivered, so that package inplace
// reports it.
func (p *projectSite) screenRepositories(s *stage) error {
	s.formers = slices.DeleteFunc(s.formers, func(f *filetree.Former) bool { return !p.admitsFormer(f) })

	byRepository := map[string][]*arrival{}
	for _, f := range s.files {
		if repository, _ := gitdir.Split(f.Name); repository != "" && f.isWanted {
			byRepository[repository] = append(byRepository[repository], f)
		}
	}

	for _, repository := range slices.Sorted(maps.Keys(byRepository)) {
		if err := p.screenRepository(s, repository, byRepository[repository]); err != nil {
			return writeError{err}
		}
	}
	return nil
}

// admitsFormer filters a task's removals inside git repositories. A task may remove a whole
// repository or references, but not objects, because local reflogs may need them.
func (p *projectSite) admitsFormer(f *filetree.Former) bool {
	repository, below := gitdir.Split(f.Name)
	switch {
	case repository == "", !f.Removed:
		return true
	case below == "":
		return !gitdir.IsOwn(p.origin.Project, repository)
	}
	return gitdir.TakesChanges(p.origin.Project, repository) && gitdir.KindOf(below, f.Mode.IsDir()) == gitdir.Reference
}

func (p *projectSite) screenRepository(s *stage, repository string, files []*arrival) error {
	isOwn := gitdir.IsOwn(p.origin.Project, repository) || filepath.Join(p.top, repository) == filepath.Join(p.origin.Project.Path, ".git")
	data := map[string]*arrival{}

	for _, f := range files {
		_, below := gitdir.Split(f.Name)
		lacksContents := len(files) == 1 && f.Mode.IsDir() // some stored results have only the directory
		f.isWanted = below == "" && (isOwn || lacksContents)

		if (f.Mode.IsDir() || f.Mode.IsRegular()) && gitdir.KindOf(below, f.Mode.IsDir()) != gitdir.Other {
			data[below] = f
		}
	}

	// A job's record may lack OwnRepositories, the list of the repositories that may be returned.
	// Add the .git entry so that the skipped repository is reported.
	if len(p.origin.Project.OwnRepositories) == 0 && len(data) > 0 {
		s.add(filetree.Entry{Name: repository, Mode: fs.ModeDir})
	}
	if isOwn || len(data) == 0 {
		return nil
	}

	if !p.fitsPlace(repository, data) {
		s.notes = append(s.notes, note.New(note.LeftOut, "skipped the task's changes in %.200q, because they don't match your local repository", repository))
		return nil
	}

	for _, f := range data {
		f.isWanted = true
	}
	if config := data["config"]; config != nil {
		return s.rewriteConfig(config)
	}
	return nil
}

// fitsPlace reports whether the returned repository data can be applied. If there is no local
// repository, data must be a complete one. Otherwise the local repository must accept changes, and
// neither side may use reftable.
func (p *projectSite) fitsPlace(repository string, data map[string]*arrival) bool {
	here, err := os.Lstat(filepath.Join(p.top, repository))
	if err != nil {
		return data["HEAD"] != nil && data["objects"] != nil
	}

	_, err = os.Lstat(filepath.Join(p.top, repository, "reftable"))
	hasTable := err == nil || data["reftable/tables.list"] != nil
	return here.IsDir() && !hasTable && gitdir.TakesChanges(p.origin.Project, repository)
}

// rewriteConfig replaces a staged git config with one that has only the allowed settings. It writes
// a new file, because the worker's file may be hard-linked under another name.
func (s *stage) rewriteConfig(f *arrival) error {
	const maxBytes = 1 << 20

	received, err := os.Open(f.staged)
	if err != nil {
		return filetree.WithoutTemporary(err)
	}
	defer received.Close()

	theirs, err := io.ReadAll(io.LimitReader(received, maxBytes))
	if err != nil {
		return filetree.WithoutTemporary(err)
	}
	own := gitdir.ParseConfig(string(theirs)).ForSubmitter().String()

	f.staged += "-own"
	f.Mode = 0o644 &^ fs.FileMode(umask)
	f.Size = int64(len(own))
	return filetree.WithoutTemporary(createFile(f.staged, &f.Entry, func(to *os.File) error {
		_, err := to.WriteString(own)
		return err
	}))
}
