package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// jobSender uploads the files and the image of one submission or retry to the agent's store.
type jobSender struct {
	jobs     Jobs
	filter   *omit.Filter
	shared   []transfer.InputFile // the files of all tasks
	project  *tasks.Project       // may be nil
	builder  *taskbuild.Builder
	uploaded []string // hashes of the uploaded blobs

	options api.OptionsSpec // set only for a new job, not for a retry
}

// open reads and stores the files that all tasks share. The caller has set s.filter.
func (s *jobSender) open(ctx context.Context, shared taskbuild.Shared) error {
	shared.Filter = s.filter
	shared.Note = s.jobs.warn
	shared.Terms.Gitignore = "JobSpec.Gitignore"
	shared.StrictNames = s.project == nil
	shared.NumbersOnlyOutputs = true
	shared.RecordsOnlyShared = true

	s.builder = taskbuild.New(shared)
	if err := s.builder.Read(); err != nil {
		return err
	}

	err := s.builder.Upload(ctx, jobContents(s.jobs))
	s.uploaded = s.builder.TakeUploads()
	return err
}

// build uploads the files of a batch item, and returns its complete task.
func (s *jobSender) build(ctx context.Context, item taskbuild.Item) (*tasks.Task, error) {
	err := s.builder.Build(ctx, &item)
	s.uploaded = append(s.uploaded, item.Uploaded...)
	return item.Task, err
}

// close releases the uploaded blobs. Those that accepted tasks use stay in the store.
func (s *jobSender) close() { transfer.DropBlobs(jobContents(s.jobs), s.uploaded) }

func (s *jobSender) provenance() jobs.Provenance {
	return jobs.Provenance{
		Sources: transfer.NamedSources(s.shared).String(),
		Packing: s.filter.Record(transfer.DirsOf(s.shared)).String(),
	}
}

// prepare builds the options of a new job and the part that all its tasks share. It doesn't modify
// spec or items.
func (s *jobSender) prepare(ctx context.Context, spec *JobSpec, items []BatchItem) (err error) {
	if s.options, err = spec.options(); err != nil {
		return err
	}

	shared := taskbuild.Shared{Task: spec.Task, OutDir: ".", Detached: true}
	if err := s.addProject(spec.Project, &shared); err != nil {
		return err
	}

	shared.Files = s.inputsOf(spec.Files)
	shared.SetupFiles = s.inputsOf(spec.SetupFiles)
	shared.Task.Kind = cmp.Or(spec.Task.Kind, tasks.Command)
	shared.IsList = len(items) > 1
	shared.HasKeys = spec.Options.Reuse
	shared.Task.PackOutputs = len(spec.Task.AllOutputs()) > 0

	variables := map[string]string{}
	for _, item := range items {
		maps.Copy(variables, item.Env)
		shared.ItemsHaveFiles = shared.ItemsHaveFiles || len(item.Files) > 0
	}
	shared.ItemVariables = slices.Sorted(maps.Keys(variables))

	if err := s.open(ctx, shared); err != nil {
		return err
	}

	t := &s.builder.Task
	image, err := s.fetchImage(ctx, spec.Image, spec.Target)
	t.Image = cmp.Or(image, t.Image)
	return err
}

// fetchImage fetches an image for the workers of a target. It returns nil without a source.
func (s *jobSender) fetchImage(ctx context.Context, source ImageSource, target tasks.Target) (*tasks.Image, error) {
	if source == nil {
		return nil, nil
	}

	service := s.jobs.a.service
	platforms, err := service.Platforms(ctx, target)
	if err != nil {
		return nil, err
	}
	return platforms.Fetch(func(wanted []string) (*tasks.Image, error) { return source.Fetch(ctx, wanted, service.Layers()) })
}

// writeItems writes the tasks of a batch as lines of JSON.
func (s *jobSender) writeItems(ctx context.Context, w io.Writer, items []BatchItem) error {
	lines := json.NewEncoder(w)
	for i := range items {
		t, err := s.build(ctx, s.itemOf(&items[i], i+1))
		if err != nil {
			return fmt.Errorf("item %d: %w", i, err)
		}

		if err := lines.Encode(api.TaskSpec(*t)); err != nil {
			return err
		}
	}
	return nil
}

// itemOf combines a batch item with the shared task. seq is the item's position, counted from 1.
func (s *jobSender) itemOf(item *BatchItem, seq int) taskbuild.Item {
	t := s.builder.Task
	t.Argv = slices.Concat(t.Argv, item.Argv)
	t.Args = slices.Concat(t.Args, item.Args)
	t.InputText = phrase.Line(strings.Join(item.Argv, " "))

	// Origin records the item's arguments, so that a retry with a new command can append them
	// again.
	t.Origin = &tasks.Origin{Values: item.Argv, Separate: len(item.Argv) == 0}
	return taskbuild.Item{Task: &t, Env: item.Env, Files: s.inputsOf(item.Files), Seq: seq}
}

// resend uploads the files of a retry and adds them to req. It packs them with the same settings as
// the job's original files.
func (s *jobSender) resend(ctx context.Context, id tasks.ID, spec *RetrySpec, req *jobs.Retry) error {
	if len(s.shared) == 0 && !spec.Project {
		return nil
	}

	preview, err := s.jobs.a.service.PreviewRetry(ctx, id, false)
	if err != nil {
		return err
	}
	if s.filter, err = spec.filter(omit.ParseRecord(preview.Packing), transfer.DirsOf(s.shared)); err != nil {
		return err
	}

	shared, err := s.sharedOfRetry(ctx, id, spec, &preview)
	if err != nil {
		return err
	}
	if err := s.open(ctx, shared); err != nil {
		return err
	}

	req.Provenance = s.provenance()
	if len(spec.Exclude) == 0 { // keep the packing settings that the job has recorded
		req.Packing = ""
	}

	files := s.inputsOf(spec.Files)
	if spec.Project {
		req.Project = api.RetryProjectOf(&s.builder.Task)
		files = append(files, s.builder.RenewCovers(preview.Files)...)
	}

	if req.Files, err = s.replacement(ctx, files, preview.Files); err != nil {
		return err
	}
	req.SetupFiles, err = s.replacement(ctx, s.inputsOf(spec.SetupFiles), preview.Files)
	return err
}

// replacement packs the files that replace a job's files in a retry, or returns nil if there are
// none. sent lists the job's original files.
func (s *jobSender) replacement(ctx context.Context, files []transfer.InputFile, sent []api.SentFile) (*api.RetryFiles, error) {
	if len(files) == 0 {
		return nil, nil
	}

	t, err := s.build(ctx, taskbuild.Item{Task: &tasks.Task{}, Files: files})
	if err != nil {
		return nil, err
	}
	return transfer.WithoutDeletedFiles(api.RetryFilesOf(t), sent, s.shared), nil
}
