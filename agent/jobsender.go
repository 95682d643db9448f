package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

// jobSender gives the agent the files and the image of one submission or retry.
type jobSender struct {
	jobs     Jobs
	filter   *omit.Filter
	shared   []transfer.InputFile // the files of all tasks
	uploaded []string             // hashes

	// prepare sets these for a new job.
	task    tasks.Task
	options api.OptionsSpec
}

// close releases the uploads. Accepted tasks hold them.
func (s *jobSender) close() { transfer.DropBlobs(jobContents(s.jobs), s.uploaded) }

func (s *jobSender) provenance() jobs.Provenance {
	return jobs.Provenance{
		Sources: transfer.NamedSources(s.shared).String(),
		Packing: s.filter.Record(transfer.DirsOf(s.shared)).String(),
	}
}

// prepare makes the task and the options of a new job. It changes no memory of the caller.
func (s *jobSender) prepare(ctx context.Context, spec *JobSpec) (err error) {
	if s.options, err = spec.options(); err != nil {
		return err
	}

	s.task = spec.Task
	t := &s.task
	t.Kind = cmp.Or(t.Kind, tasks.Command)
	t.PackOutputs = len(t.AllOutputs()) > 0
	recordSources(t, time.Now(), s.shared)

	if len(spec.SetupFiles) > 0 {
		setup := *t.Setup
		setup.Apart = true
		t.Setup = &setup
		if err := s.pack(ctx, transfer.FilesOfSetup(t.Setup), inputsOf(spec.SetupFiles)); err != nil {
			return err
		}
	}
	if err := s.pack(ctx, transfer.FilesOfTask(t), inputsOf(spec.Files)); err != nil {
		return err
	}

	image, err := s.fetchImage(ctx, spec.Image, spec.Target)
	t.Image = cmp.Or(image, t.Image)
	return err
}

// recordSources lets a fetch keep those inputs that are edited here from the time at on.
func recordSources(t *tasks.Task, at time.Time, inputs []transfer.InputFile) {
	if t.PackOutputs && len(inputs) > 0 {
		t.SetSent(transfer.SentFrom(at, inputs))
	}
}

// pack adds files to a task or a setup, and stores the large ones.
func (s *jobSender) pack(ctx context.Context, into transfer.Files, inputs []transfer.InputFile) error {
	if err := checkNames(inputs); err != nil {
		return err
	}

	*into.Inputs = slices.Clip(*into.Inputs) // other tasks may share the array
	p := transfer.NewPacker(s.jobs.warn)
	if err := p.PackInputs(into, inputs, transfer.Selection{Filter: s.filter}); err != nil {
		return err
	}
	s.filter.Report(s.jobs.warn, "JobSpec.Gitignore")

	err := p.SendUploads(ctx, jobContents(s.jobs))
	s.uploaded = append(s.uploaded, p.Uploaded...)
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
func (s *jobSender) writeItems(ctx context.Context, w io.Writer, spec *JobSpec, items []BatchItem) error {
	lines := json.NewEncoder(w)
	for i := range items {
		t, err := s.taskOf(ctx, spec, &items[i])
		if err != nil {
			return fmt.Errorf("item %d: %w", i, err)
		}

		// A retry with a new command takes the arguments of the item from the origin.
		t.Origin = &tasks.Origin{Values: items[i].Argv, Separate: len(items[i].Argv) == 0}
		if t.PackOutputs {
			t.Origin.Places = map[string]string{"": strconv.Itoa(i + 1)}
		}
		if err := lines.Encode(api.TaskSpec{Task: t}); err != nil {
			return err
		}
	}
	return nil
}

// taskOf returns the task for an item of a batch.
func (s *jobSender) taskOf(ctx context.Context, spec *JobSpec, item *BatchItem) (tasks.Task, error) {
	t := s.task
	t.Argv = slices.Concat(t.Argv, item.Argv)
	t.Args = slices.Concat(t.Args, item.Args)
	t.InputText = tasks.Line(strings.Join(item.Argv, " "))

	t.Env = map[string]string{}
	maps.Copy(t.Env, s.task.Env)
	maps.Copy(t.Env, item.Env)

	if t.Callee != nil {
		own := *t.Callee
		own.OwnEnv = append(slices.Sorted(maps.Keys(item.Env)), own.OwnEnv...)
		t.Callee = &own
	}
	inputs := inputsOf(item.Files)
	if err := transfer.MarkOwnInputs(&t, inputs); err != nil {
		return t, err
	}

	// A task has only one tree, so an item with a directory packs the shared files again.
	needsTree := len(inputs) > transfer.MaxSeparateFiles || slices.ContainsFunc(inputs, transfer.NeedsTree)
	if needsTree && t.Tree != nil {
		t.Inputs = spec.Task.Inputs
		t.Tree = spec.Task.Tree
		inputs = inputsOf(spec.Files, item.Files)
	}

	err := s.pack(ctx, transfer.FilesOfTask(&t), inputs)
	return t, err
}

// resend adds the files of a retry to its request. They are packed as those of the job were.
func (s *jobSender) resend(ctx context.Context, id tasks.ID, spec *RetrySpec, req *jobs.Retry) error {
	if len(s.shared) == 0 {
		return nil
	}

	preview, err := s.jobs.a.service.PreviewRetry(ctx, id, false)
	if err != nil {
		return err
	}
	if s.filter, err = spec.filter(omit.ParseRecord(preview.Packing), transfer.DirsOf(s.shared)); err != nil {
		return err
	}

	req.Provenance = s.provenance()
	if len(spec.Exclude) == 0 { // the job keeps its record
		req.Packing = ""
	}

	if req.Files, err = s.replacement(ctx, spec.Files, preview.Files); err != nil {
		return err
	}
	req.SetupFiles, err = s.replacement(ctx, spec.SetupFiles, preview.Files)
	return err
}

// replacement packs files for a retry, and returns nil for none. sent has the files of the job.
func (s *jobSender) replacement(ctx context.Context, files []File, sent []api.SentFile) (*api.RetryFiles, error) {
	if len(files) == 0 {
		return nil, nil
	}

	var t tasks.Task
	if err := s.pack(ctx, transfer.FilesOfTask(&t), inputsOf(files)); err != nil {
		return nil, err
	}
	return transfer.WithoutDeletedFiles(api.RetryFilesOf(&t), sent, s.shared), nil
}
