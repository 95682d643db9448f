package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse/digest"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// stage downloads all files of a task into temporary directories, before any of them is moved to
// its destination.
type stage struct {
	r      *Receiver
	task   *api.TaskStatus
	site   site
	isTemp bool       // the files are -out-temp files
	kept   *keptFiles // not nil if the files are the stored changes of a failed task

	files   []*arrival // in the order received
	byName  map[string]*arrival
	formers []*filetree.Former
	dirs    map[string]string // temporary directories, by the directory that contains them

	notes []note.Note
	failures
}

// site tells a stage where its files will go. It is implemented by outputs and projectSite.
type site interface {
	// admit checks a new arrival and fills in the fields that depend on the destination. If it
	// returns an error, the file is skipped.
	admit(f *arrival) error
	// dirNear returns an existing directory on the disk of a file's destination.
	dirNear(f *arrival) (string, error)
	// hasAlready reports whether a file with a hash needs no download, because only its time or mode
	// has changed.
	hasAlready(s *stage, f *arrival) bool
}

// arrival is a file, directory or link that a task returned, with its state during delivery.
type arrival struct {
	filetree.Entry
	isWanted bool   // it is selected, and nothing has failed for it
	isInTree bool   // it came in a tree; otherwise Entry.Change is unknown
	staged   string // its temporary path, once its content is complete
	hash     string // the SHA-256 of a file that came as a blob, in hex

	isOnlyTouched bool // it has the uploaded contents, which the local file still has, so it isn't staged

	// The remaining fields aren't used for projects.
	to        destination
	isPartial bool // its path has filetree.FailedSuffix

	// dateResults compares the file with the one at its destination, and stores the answer here.
	compared     *local.File
	isAsCompared bool
}

func newStage(r *Receiver, t *api.TaskStatus, s site) *stage {
	return &stage{r: r, task: t, site: s, byName: map[string]*arrival{}, dirs: map[string]string{}}
}

// remove removes the temporary directories. If that fails, a later command sweeps them up.
func (s *stage) remove() {
	for _, dir := range s.dirs {
		os.RemoveAll(dir)
	}
}

// receive downloads and stages all outputs of the task.
func (s *stage) receive(ctx context.Context) error {
	outputs := s.task.Outputs
	if i := slices.IndexFunc(outputs, isTree); i >= 0 {
		if err := s.receiveTree(ctx, &outputs[i]); err != nil {
			return err
		}
		outputs = slices.Delete(slices.Clone(outputs), i, i+1)
	}

	if s.kept != nil {
		return s.receiveLeftovers(ctx)
	}
	if s.isTemp {
		var err error
		if outputs, err = s.receiveSmallTemp(ctx, outputs); err != nil {
			return err
		}
	}

	for i := range outputs {
		if err := s.receiveSingle(ctx, &outputs[i]); err != nil {
			return writeError{fmt.Errorf("%s: %w", phrase.Shorten(outputs[i].FullName(), 200), err)}
		}
	}
	return nil
}

func isTree(out api.OutputStatus) bool { return out.Type == api.TypeTree }

// receiveTree stages the files in a tree, and replaces the task's Outputs with the tree's entries.
func (s *stage) receiveTree(ctx context.Context, packed *api.OutputStatus) error {
	s.task.Outputs = nil
	content, size, err := s.openTree(ctx, packed)
	if err != nil {
		return err
	}
	defer content.Close()

	r := filetree.NewReaderOfSize(content, size)
	r.EachFormer = func(f *filetree.Former) { s.formers = append(s.formers, f) }

	for ctx.Err() == nil {
		e, text, err := r.Next()
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return writeError{err}
		case text != "":
			s.notes = append(s.notes, noteOfWorker(&e, text))
			continue
		}

		if err := s.receiveEntry(r, e); err != nil {
			return writeError{&filetree.PathError{Name: e.Name, Err: err}}
		}
	}
	return context.Cause(ctx)
}

func (s *stage) openTree(ctx context.Context, packed *api.OutputStatus) (_ io.ReadCloser, size int64, _ error) {
	if s.kept != nil {
		return s.r.openKeptTree(ctx, s.task, packed)
	}

	content, err := s.r.openTree(ctx, s.task, packed)
	return content, packed.Size, err
}

// receiveEntry reads the current entry of a tree.
func (s *stage) receiveEntry(r *filetree.Reader, e filetree.Entry) error {
	if err := tasks.CheckRemotePath(e.Name); err != nil {
		return err
	}
	e.Mode = e.ModeWith(umask)

	s.task.Outputs = append(s.task.Outputs, listedOutput(&e))

	f := s.add(e)
	f.isInTree = true

	hasContent := e.Mode.IsRegular() && !e.Apart && e.Same == ""
	if !hasContent {
		return nil
	}
	if e.Size <= maxComparedBytes && s.mayBePresent(f, e.Size) {
		return s.receiveUnlessPresent(r, f)
	}
	return s.stageFile(f, func(to *os.File) error { return filetree.CopyContent(to, r, &e) })
}

// listedOutput describes an entry of a tree without its content.
func listedOutput(e *filetree.Entry) api.OutputStatus {
	listed := api.OutputStatus{Mode: uint32(e.Mode.Perm()), Type: api.FileType(e.Mode), Size: e.Size}
	listed.SetName(e.Name)
	return listed
}

// receiveSingle stages an output whose content is sent separately, rather than inside a tree. The
// tree may already have listed the file, with Apart set.
func (s *stage) receiveSingle(ctx context.Context, out *api.OutputStatus) error {
	if err := tasks.CheckRemoteName(out.FullName()); err != nil {
		return err
	}

	f := s.byName[path.Clean(out.FullName())]
	if f == nil || !f.Apart {
		f = s.add(entryOf(out))
	}
	if !f.Mode.IsRegular() || !f.isWanted && !s.hasHardLinkTo(f) {
		return nil
	}

	f.hash = out.Blob
	if f.isOnlyTouched = s.site.hasAlready(s, f); f.isOnlyTouched {
		return nil
	}
	if s.mayBePresent(f, out.Size) && s.keepIfPresent(f, digest.OfContent(&tasks.Content{Inline: out.ContentBase64, Blob: out.Blob})) {
		return nil
	}

	content, err := s.r.openContent(ctx, s.task, out)
	if err != nil && (s.r.cfg.Purpose.AcceptsPresent() || s.task.Reused) && hasContent(f.to.path, out) {
		content, err = os.Open(f.to.path)
	}
	if err != nil {
		return err
	}
	defer content.Close()

	if s.isTemp {
		content = newVerifiedFile(content, out)
	}
	return s.stageFile(f, func(to *os.File) error { return copyToDisk(ctx, to, content, out.Size) })
}

// hasHardLinkTo reports whether a wanted file is a hard link to f, which is downloaded separately.
func (s *stage) hasHardLinkTo(f *arrival) bool {
	return slices.ContainsFunc(s.files, func(link *arrival) bool { return link.isWanted && link.Same == f.Name })
}

// hasContent reports whether a regular file here has the bytes of an output.
// It needs the output's hash, so it cannot verify a small output that the master has stored inline. Nor can it verify the
// files below 1 MiB that are packed into a tree. If the master has deleted such a file, attach fails despite a local copy.
func hasContent(file string, out *api.OutputStatus) bool {
	if st, err := os.Lstat(file); err != nil || !st.Mode().IsRegular() || st.Size() != out.Size {
		return false
	}

	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer f.Close()

	_, err = io.Copy(io.Discard, newVerifiedFile(f, out))
	return err == nil
}

func entryOf(out *api.OutputStatus) filetree.Entry {
	e := filetree.Entry{Name: out.FullName(), Mode: fs.FileMode(out.Mode).Perm(), ModTime: out.ModTime}
	switch out.Type {
	case api.TypeDir:
		e.Mode |= fs.ModeDir
	case api.TypeSymlink:
		e.Mode |= fs.ModeSymlink
		e.Target = string(out.ContentBase64)
	}
	return e
}

// add registers an entry with the stage and returns its arrival. If the site rejects the entry, add
// records a failure instead.
func (s *stage) add(e filetree.Entry) *arrival {
	e.Name = path.Clean(e.Name)
	f := &arrival{Entry: e, isWanted: s.r.wants(e.Name)}
	if err := s.site.admit(f); err != nil {
		s.fail(f, err)
		return f
	}

	s.files = append(s.files, f)
	s.byName[e.Name] = f
	return f
}

// stageFile creates a temporary file for f, and calls fill to write its content. It stages unwanted
// files too, because a wanted file may be a hard link to one. It returns only errors that must end
// the download. Other errors, such as a full disk, are recorded for f alone.
func (s *stage) stageFile(f *arrival, fill func(*os.File) error) error {
	at, err := s.temporaryPath(f)
	if err != nil {
		s.fail(f, err)
		return nil
	}

	err = filetree.WithoutTemporary(createFile(at, &f.Entry, fill))
	if err == nil {
		f.staged = at
		return nil
	}

	os.Remove(at) // free the space, because the next file may fit
	if noRoomCause(err) == 0 {
		return err
	}
	s.fail(f, err)
	return nil
}

func createFile(at string, e *filetree.Entry, fill func(*os.File) error) error {
	f, err := os.OpenFile(at, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()

	if err := fill(f); err != nil {
		return err
	}
	if err := f.Chmod(e.Mode.Perm()); err != nil { // unlike OpenFile, Chmod ignores the umask
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	return os.Chtimes(at, e.ModTime, e.ModTime)
}

// stageHardLink stages a hard link to a file that is already staged. If linking fails, for example
// across disks, it copies the file.
func (s *stage) stageHardLink(f *arrival) error {
	same := s.byName[path.Clean(f.Same)]
	if same == nil || same.staged == "" || !same.Mode.IsRegular() {
		return fmt.Errorf("%s: it's a hard link to %.200q, which wasn't downloaded", cmp.Or(f.to.path, f.Name), f.Same)
	}
	f.hash = same.hash

	at, err := s.temporaryPath(f)
	if err != nil {
		return err
	}
	if err := os.Link(same.staged, at); err == nil {
		f.staged = at
		return nil
	}

	content, err := os.Open(same.staged)
	if err != nil {
		return err
	}
	defer content.Close()

	f.Mode = same.Mode
	f.ModTime = same.ModTime
	return s.stageFile(f, func(to *os.File) error {
		_, err := filetree.CopySparse(to, content)
		return err
	})
}

// stageLink stages a symbolic link, and reports whether it could be marked as coming from a task.
func (s *stage) stageLink(f *arrival, target string) (isMarked bool, err error) {
	if f.staged, err = s.temporaryPath(f); err != nil {
		return false, err
	}

	if err := makeLink(target, f.staged); err != nil {
		return false, fmt.Errorf("%s: %w", cmp.Or(f.to.path, f.Name), errors.Unwrap(err))
	}
	return markReturned(f.staged, f.ModTime), nil
}

// each calls step for every wanted file that satisfies isOfKind, and records any errors.
func (s *stage) each(step func(*arrival) error, isOfKind func(*arrival) bool) {
	for _, f := range s.files {
		if !f.isWanted || !isOfKind(f) {
			continue
		}
		if err := step(f); err != nil {
			s.fail(f, err)
		}
	}
}

func isHardLink(f *arrival) bool     { return f.Same != "" }
func isSymbolicLink(f *arrival) bool { return f.Mode.Type() == fs.ModeSymlink }

// makeLink is os.Symlink. Only tests replace it.
var makeLink = os.Symlink

// umask is the umask of this process. Only tests change it.
var umask = fsutil.Umask()
