package retry

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// addRetryInput validates and records an -in value. What the value means is decided later, because
// it depends on the job.
func (o *retryOptions) addRetryInput(s string) error {
	o.in = append(o.in, s)
	if hasBraces(s) {
		return nil
	}

	_, err := os.Lstat(s)
	if job, _, found := strings.Cut(s, ":"); err != nil && found {
		if _, notID := tasks.ParseID(job); notID == nil {
			return errors.New("expected a local file; note: a retry gets the same files from earlier jobs automatically, and can't add others")
		}
	}
	return o.AddInput(s)
}

// addSetupInput reads a value of -setup-in.
func (o *retryOptions) addSetupInput(s string) error {
	if hasBraces(s) {
		return jobflags.ErrSetupInDiffers
	}

	o.setupIn = append(o.setupIn, s)
	return o.AddSetupInput(s)
}

// hasBraces reports whether the value of a flag has braces, and is not the name of a file.
func hasBraces(s string) bool {
	_, err := os.Lstat(s)
	return err != nil && strings.Contains(s, "{") && strings.Contains(s, "}")
}

// divideIn separates the values of -in for all tasks from those with replacement strings.
func (o *retryOptions) divideIn(syntax replacement.Syntax) (shared, perInput []string) {
	for _, value := range o.in {
		if slices.Contains(syntax.In, value) || hasBraces(value) || syntax.OccursIn(value) && !jobflags.Exists(value) {
			perInput = append(perInput, value)
		} else {
			shared = append(shared, value)
		}
	}
	return shared, perInput
}

// packShared adds the files that are for all tasks to the request.
func (r *retrier) packShared(ctx context.Context, preview *api.RetryPreview, request *api.RetryRequest) (err error) {
	if len(r.o.Inputs) > 0 {
		if request.Files, err = r.packFiles(ctx, "-in", taskbuild.Item{Files: r.o.Inputs, Script: preview.Script}); err != nil {
			return err
		}
	}
	if len(r.o.SetupInputs) > 0 {
		request.SetupFiles, err = r.packFiles(ctx, "-setup-in", taskbuild.Item{Files: r.o.SetupInputs, ByHash: true})
	}
	return err
}

// packFiles reads the files of a flag, and uploads the large ones.
func (r *retrier) packFiles(ctx context.Context, flag string, item taskbuild.Item) (*api.RetryFiles, error) {
	item.Task = &tasks.Task{}
	if err := r.build(ctx, flag, &item); err != nil {
		return nil, err
	}

	r.sent = append(r.sent, item.Files...)
	return api.RetryFilesOf(item.Task), nil
}

// build reads and uploads the files of item. flag is the flag that they came from, for messages.
func (r *retrier) build(ctx context.Context, flag string, item *taskbuild.Item) error {
	r.builder.Terms.Files = flag
	err := r.builder.Build(ctx, item)

	r.uploaded = append(r.uploaded, item.Uploaded...)
	return err
}

// packPerInput packs the files of -in with replacement strings for each input.
func (r *retrier) packPerInput(ctx context.Context, preview *api.RetryPreview) (map[uint32]*api.RetryFiles, error) {
	if len(preview.Inputs) == 0 {
		return nil, fmt.Errorf("-in %s: no such file; note: placeholders work only when retrying a map job", r.perInput[0])
	}
	absent := findAbsentFiles(preview.Files)

	all := map[uint32]*api.RetryFiles{}
	for _, input := range preview.Inputs {
		files, err := r.filesOfInput(r.perInput, &input)
		if err != nil {
			return nil, err
		}
		if len(files) == 0 { // the last task of -N may have none
			continue
		}

		packed, err := r.packFiles(ctx, "-in", taskbuild.Item{Files: files, ByHash: true})
		if err != nil {
			return nil, err
		}
		packed.Remove = r.deletedFiles(absent, files, &input)
		all[input.Index] = packed
	}

	if absent.looks > maxLooks {
		r.env.Warn("the job has too many files to check for deleted ones, so tasks still get them; hint: to drop them, submit a new job")
	}
	return all, nil
}

// filesOfInput expands the -in values in flags for one input, and returns the files.
func (r *retrier) filesOfInput(flags []string, input *api.RetryInput) (files []transfer.InputFile, _ error) {
	for _, flag := range flags {
		path := r.pathOf(flag, input)
		path.InProject = r.o.HasProject()

		named, err := jobflags.FilesOf([]jobflags.InputPath{path}, inputOf(input))
		if errors.As(err, new(jobflags.OutsideError)) {
			return nil, fmt.Errorf("-in: %w; hint: give it the name that it has in the job, as in: -in %s",
				err, tasks.QuoteWord(flag+":"+jobflags.WithBaseNames(flag)))
		}
		if err != nil {
			return nil, err
		}
		files = append(files, named...)
	}
	return files, nil
}
