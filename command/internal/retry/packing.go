package retry

import (
	"context"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobcmd"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// sendsDirs reports whether the retry may upload directories or globs, so that the job's options,
// such as -exclude, affect which files are sent.
func (r *retrier) sendsDirs() bool {
	selects := func(in transfer.InputFile) bool { return in.Pattern != "" || transfer.IsDir(in) }
	return r.o.sendsProject || len(r.perInput) > 0 || slices.ContainsFunc(r.o.SentFiles(), selects)
}

// preview asks the agent which tasks a retry would run. If there are no directories to upload, the
// preview is needed only for warnings, so errors are ignored.
func (r *retrier) preview(ctx context.Context, j *retried) (api.RetryPreview, error) {
	preview, err := r.askPreview(ctx, j.id)
	if !r.sendsDirs() {
		preview.UsesImageConfig = preview.UsesImageConfig || err != nil // unknown tasks may use it
		return preview, nil
	}
	return preview, err
}

// askPreview fetches the preview, and sets r.syntax to the job's rules for replacement strings. It
// also fetches the tasks' inputs if a replacement string needs them.
func (r *retrier) askPreview(ctx context.Context, id tasks.ID) (api.RetryPreview, error) {
	hasInputs := slices.ContainsFunc(r.o.in, hasBraces)
	preview, err := r.client.PreviewRetry(ctx, id, hasInputs)

	r.syntax = replacement.ParseSyntax(preview.Syntax)
	r.shared, r.perInput = r.o.divideIn(r.syntax)

	switch {
	case err != nil || hasInputs:
	case len(r.perInput) > 0:
		preview, err = r.client.PreviewRetry(ctx, id, true)
	case r.mayNameInput():
		full, _ := r.client.PreviewRetry(ctx, id, true) // a schedule has no inputs to show
		preview.Inputs = full.Inputs
	}

	if len(preview.Inputs) > 0 {
		r.syntax.Names = preview.Inputs[0].Names
		r.shared, r.perInput = r.o.divideIn(r.syntax)
	}
	return preview, err
}

// isNothingToRepeat reports whether a preview has failed because no task needs a retry. That error has no code of its own.
func isNothingToRepeat(err error) bool { return cmdutil.HasCode(err, api.CodeBadOptions) }

// addFiles packs the files of -in and -setup-in as the job has packed its own, and adds them to the request. It returns the
// client for the request.
func (r *retrier) addFiles(ctx context.Context, j *retried, preview *api.RetryPreview, request *api.RetryRequest) (*client.Client, error) {
	record := omit.ParseRecord(preview.Packing)
	if err := r.o.PackLike(record, preview.Project != nil, r.shared, r.o.setupIn); err != nil {
		return nil, cmdutil.UsageError{Err: err}
	}

	r.sent = nil
	r.renewed = map[string]bool{}
	if err := r.openBuilder(ctx, j, preview, request); err != nil {
		return nil, err
	}

	if err := r.packShared(ctx, preview, request); err != nil {
		return nil, err
	}
	shared := r.sent

	var err error
	if request.Drafts, err = r.packDrafts(ctx, j.id, preview.Drafts); err != nil {
		return nil, err
	}
	if len(r.perInput) > 0 {
		if request.TaskFiles, err = r.packPerInput(ctx, preview); err != nil {
			return nil, err
		}
	}
	r.builder.Filter.ReportUnmatched(r.env.NoteOf)

	mayHaveFiles := len(preview.Files) > 0 || jobcmd.IsActiveSchedule(&j.job)
	mayLackPatterns := mayHaveFiles && !record.Complete && len(r.o.Exclude) == 0
	if mayLackPatterns && slices.ContainsFunc(r.sent, transfer.IsDir) {
		r.env.Warn("uploading whole directories, because the agent didn't record which files %s excluded; "+
			"hint: if the job used -exclude, cancel this retry and pass it again", j.id.Short())
	}

	request.Files = transfer.WithoutDeletedFiles(request.Files, preview.Files, r.sent)
	request.SetupFiles = transfer.WithoutDeletedFiles(request.SetupFiles, preview.Files, r.sent)

	cl := r.client.WithSources(transfer.NamedSources(shared)).WithSyntax(r.extendedSyntax(preview))
	hasPreview := preview.Files != nil
	if len(r.o.Exclude) > 0 && hasPreview { // otherwise the job keeps its record
		cl = cl.WithPacking(r.o.Packing(shared).String())
	}
	return cl, nil
}
