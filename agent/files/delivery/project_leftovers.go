package delivery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/leftover"
)

// This file downloads the changes that a failed task has left on its worker (package leftover).

// maxFilesPerRequest limits how many small files are requested together.
const maxFilesPerRequest = 5000

// keptFiles says where to find the contents that the tree of a failed task's changes lacks, and
// records which of them couldn't be downloaded.
type keptFiles struct {
	returned []api.OutputStatus // the task's -out-always files, which the master stores

	missing       filetree.NameList
	isUnreachable bool // the worker may still have the missing files
}

// leftoversOf returns the set of blobs that t has left on its worker, or "".
func leftoversOf(t *api.TaskStatus) leftover.Set {
	if t.LeftChanges == nil {
		return ""
	}
	return leftover.SetOf(t.LeftChanges.Blob)
}

// openKeptTree opens the tree of a failed task's changes, and returns its size. kept is the
// master's copy. The worker's copy is used instead if the master has deleted its own, or has only
// stored a placeholder.
func (r *Receiver) openKeptTree(ctx context.Context, t *api.TaskStatus, kept *api.OutputStatus) (io.ReadCloser, int64, error) {
	left := t.LeftChanges
	if left == nil || left.Size == kept.Size {
		content, err := r.openTree(ctx, t, kept)
		if err == nil || left == nil {
			return content, kept.Size, err
		}
	}

	content, err := r.openContent(ctx, t, left)
	if isMissing, isUnreachable := missesLeftover(err); isMissing {
		err = missingLeftovers(t, "the changes of task "+t.ID.Short(), isUnreachable)
	}
	return content, left.Size, err
}

// missesLeftover reports whether err says that a worker couldn't supply a file.
func missesLeftover(err error) (isMissing, isUnreachable bool) {
	var rejected *api.Error
	if !errors.As(err, &rejected) {
		return false, false
	}

	// A master that doesn't know the blob has no way to get it.
	return missesTemp(err) || rejected.Code == api.CodeUnknownBlob, rejected.Code == api.CodeTempUnreachable
}

// missingLeftovers returns the error for files that the worker of t couldn't supply. It doesn't wrap
// the agent's error, because a Fetch would then run the task again.
func missingLeftovers(t *api.TaskStatus, what string, isUnreachable bool) error {
	if isUnreachable {
		return fmt.Errorf("can't download %s from %s, which isn't responding; hint: try again when it is back", what, t.Worker)
	}
	return fmt.Errorf("%s no longer has %s; hint: to download files even if a task fails, list them with -out-always", t.Worker, what)
}

// failure returns the error for the files that couldn't be downloaded, if there are any. k may be
// nil.
func (k *keptFiles) failure(t *api.TaskStatus) error {
	if k == nil || k.missing.Count == 0 {
		return nil
	}
	return missingLeftovers(t, k.missing.String(), k.isUnreachable)
}

// receiveLeftovers stages the files that the tree of a failed task's changes has listed without
// their contents. It skips those that are gone, and adds them to s.kept.missing.
func (s *stage) receiveLeftovers(ctx context.Context) error {
	needed := s.neededLeftovers()
	if err := s.receiveSmallLeftovers(ctx, needed); err != nil {
		return err
	}

	for _, f := range needed {
		if f.staged != "" {
			continue
		}
		if err := s.receiveLeftover(ctx, f); err != nil {
			return writeError{&filetree.PathError{Name: f.Name, Err: err}}
		}
	}

	for _, f := range s.files {
		if content := s.contentOf(f); f.isWanted && content.Apart && content.staged == "" {
			f.isWanted = false
			s.kept.missing.Add(f.Name)
		}
	}
	return nil
}

// contentOf returns the file that f is a hard link to, or else f itself.
func (s *stage) contentOf(f *arrival) *arrival {
	if same := s.byName[path.Clean(f.Same)]; isHardLink(f) && same != nil {
		return same
	}
	return f
}

// neededLeftovers returns the files whose contents are wanted, but weren't in the tree.
func (s *stage) neededLeftovers() []*arrival {
	isNeeded := map[*arrival]bool{}
	for _, f := range s.files {
		if content := s.contentOf(f); f.isWanted && content.Apart {
			isNeeded[content] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(s.files), func(f *arrival) bool { return !isNeeded[f] })
}

// receiveLeftover stages one file, unless it is gone.
func (s *stage) receiveLeftover(ctx context.Context, f *arrival) error {
	var from api.OutputStatus
	set := leftoversOf(s.task)

	switch i := slices.IndexFunc(s.kept.returned, func(out api.OutputStatus) bool { return out.FullName() == f.Name }); {
	case i >= 0:
		from = s.kept.returned[i]
	case set == "" || s.kept.isUnreachable: // each further request would wait as long as the first
		return nil
	default:
		from.Blob = set.Blob(f.Name)
	}

	content, err := s.r.openContent(ctx, s.task, &from)
	if isMissing, isUnreachable := missesLeftover(err); isMissing {
		s.kept.isUnreachable = s.kept.isUnreachable || isUnreachable
		return nil
	}
	if err != nil {
		return err
	}
	defer content.Close()

	return s.stageFile(f, func(to *os.File) error { return filetree.CopyExactly(to, content, f.Size) })
}

// receiveSmallLeftovers stages as many of the small files as it can get in a few requests. It
// ignores a failed transfer, because the caller then requests each file separately, which either
// succeeds or reports the cause.
func (s *stage) receiveSmallLeftovers(ctx context.Context, files []*arrival) error {
	set := leftoversOf(s.task)
	source, ok := s.r.cfg.Agent.(TreeSource)
	if !ok || set == "" {
		return nil
	}

	small := slices.DeleteFunc(slices.Clone(files), func(f *arrival) bool { return f.Size > filetree.MaxBlobBytes })
	for group := range slices.Chunk(small, maxFilesPerRequest) {
		awaited := map[string]*arrival{}
		for _, f := range group {
			awaited[set.Blob(f.Name)] = f
		}

		packed, err := source.GetTempTree(ctx, s.task.ID, slices.Sorted(maps.Keys(awaited)))
		if err != nil {
			break
		}
		s.stageAwaited(filetree.NewReader(packed), awaited)
		packed.Close()
	}
	return context.Cause(ctx)
}

// stageAwaited stages the files in a tree of blobs, up to the first error.
func (s *stage) stageAwaited(r *filetree.Reader, awaited map[string]*arrival) {
	for e, _, err := r.Next(); err == nil; e, _, err = r.Next() {
		f := awaited[e.Name]
		if f == nil || f.staged != "" || f.Size != e.Size {
			return
		}
		if err := s.stageFile(f, func(to *os.File) error { return filetree.CopyContent(to, r, &e) }); err != nil {
			return
		}
	}
}

// reportFetched tells the agent that all the changes that t has left on its worker are on disk
// here, so that the worker stops protecting them.
func (r *Receiver) reportFetched(ctx context.Context, t *api.TaskStatus) {
	if t.LeftChanges != nil && len(r.cfg.Only) == 0 && !r.isOthers {
		r.queueTaskReceipt(ctx, idOf(t))
	}
}
