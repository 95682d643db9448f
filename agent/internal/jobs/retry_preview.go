package jobs

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"net/url"
	"slices"
	"strconv"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/aspect/unsent"
	"github.com/scagent/scagent/tasks/aspect/uploaded"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// maxSentFiles limits RetryPreview.Files and RetryPreview.Checkpoint.
const maxSentFiles = 10_000

// PreviewRetry describes the tasks that Retry would run. For a batch, withInputs adds the input of
// each task.
func (svc *Service) PreviewRetry(ctx context.Context, id tasks.ID, withInputs bool) (api.RetryPreview, error) {
	owner, err := svc.LocateRetry(ctx, id)
	if err != nil {
		return api.RetryPreview{}, err
	}
	if owner == nil {
		return svc.previewRetry(api.UserOf(ctx), id, withInputs)
	}

	c := call{route: "GET /v1/tasks/{id}/retry", ref: Ref{ID: id}, query: url.Values{"inputs": {strconv.FormatBool(withInputs)}}}
	preview, err := decodeAnswer[api.RetryPreview](owner.do(ctx, c))
	return preview.Value, err
}

func (svc *Service) previewRetry(user string, id tasks.ID, withInputs bool) (none api.RetryPreview, _ error) {
	again, err := svc.unfinished(id)
	if errors.Is(err, master.ErrNoSubmission) {
		return svc.previewRun(id)
	}
	if errors.Is(err, master.ErrNothingToRepeat) && !withInputs {
		if run, _ := svc.runOf(id); run != nil && run.Every() != "" { // a schedule has no failed tasks, but a retry runs it now
			return previewSchedule(run), nil
		}
	}
	if err != nil {
		return none, svc.unknown(id, err)
	}

	preview := api.RetryPreview{Packing: again.Options.Packing, Syntax: again.Options.Syntax, Drafts: map[uint32]unsent.Draft{}}
	sent := newSentFiles(svc.backend, again.Options.Sources)
	for index, t := range again.Tasks {
		if err := sent.addTask(&t); err != nil {
			return none, filesGone(err)
		}
		preview.Checkpoint = appendCheckpointPaths(preview.Checkpoint, &t)
		preview.UsesImageConfig = preview.UsesImageConfig || t.HasOwnHome()
		preview.Project = t.Project
		preview.Script = cmp.Or(preview.Script, fileRunBy(&t))
		preview.PickledCode = t.Kind == tasks.Python && opaque.ModeOf(&t) != ""
		if t.Draft.LacksFiles() && t.Draft.By == user && len(preview.Drafts) < maxDrafts {
			preview.Drafts[index] = *t.Draft
		}
		if withInputs {
			preview.Inputs = append(preview.Inputs, retryInputOf(&t, index))
		}
	}
	preview.Files = sent.list
	return preview, again.Err
}

// previewSchedule returns the retry preview for a scheduled batch.
func previewSchedule(run *master.Run) api.RetryPreview {
	preview := api.RetryPreview{Files: []api.SentFile{}, Packing: run.Options.Packing, Syntax: run.Options.Syntax, UsesImageConfig: true}
	for result := range run.Each() {
		if t, _, found := run.StoredTask(result.ID); found {
			preview.Script = fileRunBy(&t)
			break
		}
	}
	return preview
}

// previewRun is previewRetry for a job that is not a batch.
func (svc *Service) previewRun(id tasks.ID) (none api.RetryPreview, _ error) {
	s, err := svc.repeat(id, nil)
	if err != nil {
		return none, err
	}

	sent := newSentFiles(svc.backend, s.Options.Sources)
	err = sent.addTask(&s.Task)
	preview := api.RetryPreview{Files: sent.list, Packing: s.Options.Packing, Checkpoint: appendCheckpointPaths(nil, &s.Task)}
	preview.UsesImageConfig = s.Task.HasOwnHome()
	preview.Project = s.Task.Project
	preview.Script = fileRunBy(&s.Task)
	return preview, filesGone(err)
}

// appendCheckpointPaths appends t's checkpoint paths to list, skipping any that are already in it.
func appendCheckpointPaths(list []string, t *tasks.Task) []string {
	if t.Checkpoint == nil || len(list) >= maxSentFiles {
		return list
	}

	for _, path := range t.Checkpoint.Paths {
		if !slices.Contains(list, path) {
			list = append(list, path)
		}
	}
	return list
}

// retryInputOf returns the input of a task of a batch.
func retryInputOf(t *tasks.Task, index uint32) api.RetryInput {
	in, names := inputOf(t, index)
	return api.RetryInput{Index: index, Seq: in.Seq, Values: rawtext.EscapeAll(replacement.AllValues(in)), Names: names}
}

// sentFiles collects the regular files of tasks.
type sentFiles struct {
	b       Backend
	sources uploaded.Sources
	list    []api.SentFile
	index   map[string]int  // position in list, by file name
	trees   map[string]bool // trees already read, by hash or inline bytes
}

func newSentFiles(b Backend, sources string) *sentFiles {
	return &sentFiles{b: b, sources: uploaded.ParseSources(sources), list: []api.SentFile{}, index: map[string]int{}, trees: map[string]bool{}}
}

// addTask adds the files of a task.
func (s *sentFiles) addTask(t *tasks.Task) error {
	reuse.DropResultFiles(t)
	if t.Kind == tasks.File {
		s.addContent(t.Name, t.Content)
	}
	if err := s.addFiles(t.Inputs, t.Tree); err != nil || t.Setup == nil {
		return err
	}
	return s.addFiles(t.Setup.Inputs, t.Setup.Tree)
}

// addFiles adds the files of a task or a setup.
func (s *sentFiles) addFiles(inputs []tasks.Input, packed *tasks.Content) error {
	for _, in := range project.WithoutProject(inputs) {
		if fs.FileMode(in.Mode).IsRegular() {
			s.addContent(in.Name, &in.Content)
		}
	}

	if packed == nil || len(s.sources) == 0 || len(s.list) == maxSentFiles {
		return nil
	}
	key := packed.Blob + string(packed.Inline)
	if s.trees[key] {
		return nil
	}
	s.trees[key] = true
	return eachTreeEntry(s.b, packed, s.addEntry)
}

// addContent adds a file that was uploaded on its own, not as part of a tree.
func (s *sentFiles) addContent(name string, c *tasks.Content) {
	hash := c.Blob
	if hash == "" {
		sum := sha256.Sum256(c.Inline)
		hash = hex.EncodeToString(sum[:])
	}
	s.add(name, c.Len(), hash)
}

// addEntry adds a file whose content is in a tree.
func (s *sentFiles) addEntry(e *filetree.Entry, r *filetree.Reader) error {
	defer s.markInTree(e.Name) // also for a large file, whose data was uploaded separately

	hasContent := e.Mode.IsRegular() && e.Same == "" && !e.Apart
	if !hasContent || len(s.list) == maxSentFiles {
		return nil
	}

	sum := sha256.New()
	if _, err := io.Copy(sum, r.File(e)); err != nil {
		return err
	}
	s.add(e.Name, e.Size, hex.EncodeToString(sum.Sum(nil)))
	return nil
}

func (s *sentFiles) markInTree(name string) {
	if i, listed := s.index[name]; listed {
		s.list[i].InTree = true
	}
}

func (s *sentFiles) add(name string, size int64, hash string) {
	path := s.sources.PathOf(name)
	if _, listed := s.index[name]; listed || path == "" || opaque.IsPackageFile(name) || len(s.list) == maxSentFiles {
		return
	}

	s.index[name] = len(s.list)
	s.list = append(s.list, api.SentFile{Name: name, Path: path, Size: size, SHA256: hash})
}
