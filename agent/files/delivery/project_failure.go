package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/delivery/local"
	"github.com/scagent/scagent/agent/files/delivery/note"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
)

func isKeptChanges(out api.OutputStatus) bool { return out.Name == project.KeptChanges }

// keptChangesOf returns the output in which a failed task's changes to its project are stored, or
// nil if there is none. Some stored results list it among the ordinary outputs.
func keptChangesOf(t *api.TaskStatus) *api.OutputStatus {
	if i := slices.IndexFunc(t.Outputs, isKeptChanges); i >= 0 && hasProject(t) {
		kept := t.Outputs[i]
		return &kept
	}
	return t.KeptChanges
}

// selectChanges reduces the outputs of a failed project task to the ones that should be delivered.
// It sets p.isAlways if those are all of the task's changes, as with -always.
func (r *Receiver) selectChanges(ctx context.Context, t *api.TaskStatus, p *Plan) {
	if !hasProject(t) || t.State == tasks.StateDone {
		return
	}

	kept := keptChangesOf(t)
	t.Outputs = slices.DeleteFunc(t.Outputs, isKeptChanges)
	t.KeptChanges = nil

	// A call also fails if its results are incomplete, but the worker then keeps no changes. With
	// -always, the tree of such results says that it is partial.
	hasRaised := t.Reason == tasks.Failed && t.Kind.ReturnsValue() && (kept != nil || t.Origin.Always)
	p.hasExited = t.Reason == tasks.Exit || hasRaised

	switch {
	case kept == nil && p.hasExited:
		p.isAlways = t.Origin.Always
	case kept == nil: // with the reason Failed, the program itself succeeded, so the worker collected its changes
		p.isAlways = t.Reason == tasks.Failed && r.cfg.Always && r.isFetch()
	case !r.cfg.Always:
		r.noteKeptChanges(ctx, t, kept, p.hasExited)
	default:
		p.isAlways = true
		p.kept = &keptFiles{returned: t.Outputs}

		packed := *kept
		packed.Name = "."
		packed.Type = api.TypeTree
		t.Outputs = []api.OutputStatus{packed}
	}
	if !p.isAlways {
		t.LeftChanges = nil
	}
}

// noteKeptChanges prepares a note that the changes of a failed task weren't applied. There is only
// one such note per job, and takeKeptNote returns it.
func (r *Receiver) noteKeptChanges(ctx context.Context, t *api.TaskStatus, kept *api.OutputStatus, hasExited bool) {
	if r.keptNote != nil {
		return
	}

	names, omission := r.listChanges(ctx, t, kept)
	if names.Count == 0 && omission != "" {
		r.keptNote = &note.Note{Code: note.KeptChanges, Text: omission}
	}
	if names.Count == 0 {
		return
	}

	fetch := "scagent fetch -always " + r.shownID(t).Short()
	if omission != "" || !hasExited {
		fetch = "scagent fetch -always -out-dir DIR " + r.shownID(t).Short()
	}

	ways := "to apply changes even if a task fails, add -always"
	switch {
	case r.cfg.Followed.EndsWithCommand && (!hasExited || t.Kind.ReturnsValue()): // -always wouldn't apply them, and the Python and Node.js packages lack it
		ways = "to download files even if a task fails, list them with -out-always"
	case r.cfg.Followed.EndsWithCommand:
	default:
		ways = "download them with: " + fetch
	}

	ended := "failed"
	if t.Reason == tasks.Cancelled {
		ended = "was cancelled"
	}

	text := fmt.Sprintf("a task %s, so its changes to %s weren't applied; hint: %s", ended, names, ways)
	if omission != "" {
		text += "; note: " + omission
	}
	r.keptNote = &note.Note{Code: note.KeptChanges, Text: text}
}

// listChanges returns the names of the files in kept, the stored changes of a failed task, as far
// as it can read them. It omits hidden files, caches, and the files that -out-always delivers.
// omission is the tree's note that some changes weren't stored, if it has one.
func (r *Receiver) listChanges(ctx context.Context, task *api.TaskStatus, kept *api.OutputStatus) (names filetree.NameList, omission string) {
	content, size, err := r.openKeptTree(ctx, task, kept)
	if err != nil {
		return names, ""
	}
	defer content.Close()

	var written, removed []string
	caches := map[string]bool{}

	entries := filetree.NewReaderOfSize(content, size)
	entries.EachFormer = func(f *filetree.Former) {
		if f.Removed && !f.Mode.IsDir() {
			removed = append(removed, f.Name)
		}
	}

	for e, text, err := entries.Next(); err == nil; e, text, err = entries.Next() {
		switch {
		case e.Change == filetree.Partial:
			omission = text
		case text != "", e.Mode.IsDir():
		case path.Base(e.Name) == local.CacheTag:
			caches[path.Dir(e.Name)] = true
		default:
			written = append(written, e.Name)
		}
	}

	// Without the tree of outputs, the worker has failed to collect them.
	if slices.ContainsFunc(task.Outputs, isTree) {
		for _, pattern := range task.Origin.Unescaped().OutputsAlways {
			written = slices.DeleteFunc(written, func(name string) bool { return filetree.Selects(pattern, name) })
		}
	}

	for _, name := range slices.Concat(written, removed) {
		if !isByproduct(task.Origin.Project.Path, name, caches) {
			names.Add(name)
		}
	}
	return names, omission
}

// isByproduct reports whether a project file is hidden, or is inside a directory with a
// CACHEDIR.TAG. caches remembers the answer for each directory.
func isByproduct(top, name string, caches map[string]bool) bool {
	if strings.Contains("/"+name, "/.") {
		return true
	}

	for dir := path.Dir(name); dir != path.Dir(dir); dir = path.Dir(dir) {
		if _, isKnown := caches[dir]; !isKnown {
			_, err := os.Lstat(filepath.Join(top, dir, local.CacheTag))
			caches[dir] = err == nil
		}
		if caches[dir] {
			return true
		}
	}
	return false
}

func (r *Receiver) takeKeptNote() []note.Note {
	if r.keptNote == nil || r.keptNote.Text == "" {
		return nil
	}

	taken := *r.keptNote
	r.keptNote.Text = ""
	return []note.Note{taken}
}

// refusePart explains why the changes of a failed task, which may be incomplete, weren't applied to
// the project. The explanation is an error for scagent fetch, and a note otherwise.
func (r *Receiver) refusePart(t *api.TaskStatus, p Plan) ([]note.Note, error) {
	why := "only some of them were kept"
	switch {
	case p.hasExited:
	case t.Reason == tasks.Failed:
		why = "its results are incomplete"
	case t.Reason == tasks.Timeout:
		why = "it timed out"
	case t.Reason == tasks.Cancelled:
		why = "it was cancelled"
	default:
		why = "it was killed"
	}
	err := fmt.Errorf("the changes of task %s weren't applied, because %s; hint: download its files with: scagent fetch -always -out-dir DIR %[1]s", t.ID.Short(), why)

	if r.isFetch() {
		return nil, err
	}
	return []note.Note{note.New(note.Partial, "%v", err)}, nil
}

// isFetch reports whether the caller has asked for the files, so that any missing one is an error.
func (r *Receiver) isFetch() bool {
	return r.cfg.Purpose == decide.Fetching || r.cfg.Purpose == decide.Program && r.cfg.Always
}

// takeOmission returns the error for a fetch that has got only some of a failed task's changes, and
// removes the note that says so.
func (s *stage) takeOmission() error {
	i := slices.IndexFunc(s.notes, isPartialNote)
	if i < 0 || s.kept == nil || !s.r.isFetch() {
		return s.kept.failure(s.task)
	}

	text := s.notes[i].Text
	s.notes = slices.Delete(s.notes, i, i+1)
	return cmp.Or(s.kept.failure(s.task), errors.New(text))
}

func isPartialNote(n note.Note) bool { return n.Code == note.Partial }
