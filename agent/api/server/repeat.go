package server

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// retry runs the unsuccessful tasks of a job once more.
func (h *handler) retry(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	if o := h.o.Owners(); o != nil && o.poolOwns(id) {
		_, err := o.Elsewhere(w, r, id)
		return err
	}

	req, err := h.readRetry(w, r)
	if err != nil {
		return err
	}
	if answered, err := h.retrySchedule(w, r, id, req); answered {
		return err
	}

	err = h.retryJob(w, r, id, req)
	if wantsJob(r) && errors.Is(err, master.ErrNothingToRepeat) {
		message := "the tasks of " + id.Short() + " have succeeded by now or are being repeated, so there is nothing to repeat"
		return &schema.Error{Code: schema.CodeNothingToRepeat, Message: message, Status: http.StatusConflict}
	}
	return err
}

// retryJob is retry for a job that is no schedule.
func (h *handler) retryJob(w http.ResponseWriter, r *http.Request, id tasks.ID, c *retryChanges) error {
	again, err := h.b.Unfinished(id)
	switch {
	case errors.Is(err, master.ErrNoSubmission):
		return h.retryRun(w, r, id, c)
	case err != nil:
		return h.unknown(id, err)
	case wantsJob(r) && again.Options.Round == nil:
		return master.ErrNothingToRepeat
	}
	return h.retryBatch(w, r, again, c)
}

// retryChanges is a RetryRequest whose files the backend has.
type retryChanges struct {
	schema.RetryRequest
	target     *master.TargetChange // nil: the target stays
	files      *replacedInputs      // nil: there are none for all tasks
	setupFiles *replacedInputs      // nil: there are none
	dryRun     bool
}

// changeImage gives a task the new image, if there is one.
func (c *retryChanges) changeImage(t *tasks.Task) {
	if c.Image != nil {
		t.Image = c.Image.Image()
	}
}

// readRetry reads the optional body of a retry.
func (h *handler) readRetry(w http.ResponseWriter, r *http.Request) (*retryChanges, error) {
	c := &retryChanges{dryRun: isOn(r.URL.Query(), "dry_run", false)}
	body, err := h.readJSON(w, r, maxTaskBody)
	if err != nil || len(body) == 0 {
		return c, err
	}
	if err := schema.Unmarshal(body, &c.RetryRequest, "need", "task_files"); err != nil {
		return nil, err
	}

	if len(c.On) > 0 || c.Where != "" || len(c.Except) > 0 {
		c.target = &master.TargetChange{On: c.On, Where: c.Where, Except: c.Except}
	}
	if c.files, err = newReplacedInputs(r.Context(), h.b, c.Files); err != nil {
		return nil, err
	}
	c.setupFiles, err = newReplacedInputs(r.Context(), h.b, c.SetupFiles)
	return c, err
}

// repeat returns the submission for a retry of a job that is no batch.
func (h *handler) repeat(id tasks.ID, change *master.TargetChange) (s tasks.Submission, err error) {
	if run, _ := h.runOf(id); run != nil && change != nil {
		s, err = run.Repeat(id, change)
	} else {
		s, err = h.b.Repeat(id)
	}

	switch {
	case errors.Is(err, master.ErrNoSubmission):
		return s, &schema.Error{Code: schema.CodeNotRepeatable, Message: "this agent does not keep the submission of these tasks; for tasks of map, run: scagent map -resume-failed", Status: http.StatusConflict}
	case errors.Is(err, tasks.ErrUnknown) && !strings.HasPrefix(h.b.Info().ID, id.Owner()):
		return s, &schema.Error{Code: schema.CodeUnknownTask, Message: id.String() + " was submitted to node " + ownerName(h.b.APIMembers(), id) + "; repeat it there", Status: http.StatusNotFound}
	}
	return s, h.unknown(id, err)
}

// filesGone explains the error about a missing input of a task that is to be repeated.
func filesGone(err error) error {
	if !errors.Is(err, blob.ErrNotFound) {
		return err
	}
	return &schema.Error{Code: schema.CodeUnknownBlob, Message: "this agent does not have (any more) the files that were sent with it; submit it again", Status: http.StatusBadRequest}
}

// retryRun retries a job that is no batch.
func (h *handler) retryRun(w http.ResponseWriter, r *http.Request, id tasks.ID, c *retryChanges) error {
	s, err := h.repeat(id, c.target)
	if err != nil {
		return err
	}
	if wantsJob(r) && s.Options.Round == nil {
		return master.ErrNothingToRepeat
	}
	if err := h.changeSubmission(r, &s, c); err != nil {
		return err
	}
	if s.Task.StdinStream != "" {
		return &schema.Error{Code: schema.CodeNotRepeatable, Message: "its standard input was not kept; submit it again", Status: http.StatusConflict}
	}

	if c.dryRun {
		return h.dryRun(w, r, s)
	}
	return h.submitDetached(w, r, s)
}

// changeSubmission applies the changes of a retry to the task and the options of a submission.
func (h *handler) changeSubmission(r *http.Request, s *tasks.Submission, c *retryChanges) (err error) {
	if len(c.TaskFiles) > 0 {
		return schema.BadRequest("task_files are for the tasks of a batch; use files")
	}

	s.Task.Inputs = slices.Clone(s.Task.Inputs) // a schedule keeps its own
	c.changeImage(&s.Task)
	if err := c.applyShared(&s.Task); err != nil {
		return filesGone(err)
	}
	if err := (&converter{ctx: r.Context(), b: h.b}).settle(&s.Task); err != nil {
		return filesGone(err)
	}

	if c.Argv != nil {
		if s.Task.Kind != tasks.Command && s.Task.Kind != tasks.Git {
			return schema.BadRequest("argv is for commands, and the task is of kind %s", s.Task.Kind)
		}
		s.Task.Argv = c.Argv
		s.Task.Shell = ""
	}
	s.Task.By = schema.UserOf(r.Context())

	s.Options.Detached = true
	s.Options.Owner = retryOwner(r, &s.Options)
	s.Options.Sources = sourcesOf(r, s.Options.Sources)
	s.Options.Packing = packingOf(r, s.Options.Packing)
	s.Options, err = c.Options.Apply(s.Options)
	return err
}

// changeBatchOptions applies the changes of a retry to the options of a batch.
func (c *retryChanges) changeBatchOptions(r *http.Request, o *tasks.Options) (err error) {
	o.Owner = retryOwner(r, o)
	o.Sources = sourcesOf(r, o.Sources)
	o.Packing = packingOf(r, o.Packing)
	if c.Argv != nil {
		o.Command = (&tasks.Task{Kind: tasks.Command, Argv: c.Argv}).TypedLine()
	}
	*o, err = c.Options.Apply(*o)
	return err
}

// retryOwner returns the owner of a retry. A job keeps its owner, also if another user retries it.
func retryOwner(r *http.Request, job *tasks.Options) string {
	return cmp.Or(job.Owner, callerOf(r.Context()))
}

// retryBatch makes a detached run of tasks of an earlier one.
func (h *handler) retryBatch(w http.ResponseWriter, r *http.Request, again *master.Repetition, c *retryChanges) (err error) {
	s := again.Submission
	s.Target = c.target.Apply(s.Target)
	s.Options.Durable = true
	s.Options.Detached = true
	s.Options.Unmatched = true
	s.Options.WaitWorkers = max(s.Options.WaitWorkers, tasks.DetachedWait)
	if err := c.changeBatchOptions(r, &s.Options); err != nil {
		return err
	}

	if c.dryRun {
		s.Target.N = 0 // a batch stores 1, which a submission may not have together with names
		for i, t := range again.Tasks {
			replaceCommand(&t, i, c.Argv)
			s.Task = t
			break
		}

		c.changeImage(&s.Task)
		if err := (&converter{ctx: r.Context(), b: h.b}).image(&s.Task); err != nil {
			return err
		}
		return h.dryRun(w, r, s)
	}

	b, _, err := h.b.APIBatch(s.Target, s.Options, again.Limit)
	if err != nil {
		return err
	}
	err = handOver(b, h.addRepeated(r.Context(), b, again, c))

	first := schema.Submitted{Run: b.ID(), From: s.Options.From, Several: true, Tasks: []schema.SubmittedTask{}}
	first.OlderWorkers = olderWorkers(b)

	var same *master.DuplicateError
	if errors.As(err, &same) {
		first, err = accepted(same.Run, err)
	}
	return answer(w, first, err)
}

// addRepeated adds the changed tasks of a retry to its batch.
func (h *handler) addRepeated(ctx context.Context, b schema.Batch, again *master.Repetition, c *retryChanges) error {
	for index, t := range again.Tasks {
		if err := h.changeTask(ctx, &t, index, c); err != nil {
			return filesGone(err)
		}
		if _, err := b.AddAt(ctx, index, &t); err != nil {
			return err
		}
	}
	return again.Err
}

// changeTask applies the changes of a retry to a task of a batch.
func (h *handler) changeTask(ctx context.Context, t *tasks.Task, index uint32, c *retryChanges) error {
	replaceCommand(t, index, c.Argv)
	c.changeImage(t)
	t.By = schema.UserOf(ctx)
	if t.Origin != nil && (len(c.On) > 0 || c.Where != "") {
		t.Origin.On = ""
	}

	own, err := newReplacedInputs(ctx, h.b, c.TaskFiles[index])
	if err != nil {
		return err
	}
	if err := c.applyShared(t); err != nil {
		return err
	}
	if err := own.apply(t); err != nil {
		return err
	}
	return (&converter{ctx: ctx, b: h.b}).settle(t)
}

// sourcesOf returns earlier sources together with those in the SourcesHeader of a request.
func sourcesOf(r *http.Request, earlier string) string {
	sources := tasks.ParseSources(earlier)
	maps.Copy(sources, tasks.ParseSources(r.Header.Get(schema.SourcesHeader)))
	return sources.String()
}

// packingOf returns the PackingHeader of a request. If that is missing or too long, it returns earlier.
func packingOf(r *http.Request, earlier string) string {
	text := r.Header.Get(schema.PackingHeader)
	if text == "" || len(text) > tasks.MaxPackingBytes {
		return earlier
	}
	return text
}

// inputOf returns the input of a task of a batch, and the names of its values.
func inputOf(t *tasks.Task, index uint32) (in *replacement.Input, names []string) {
	origin := cmp.Or(t.Origin, &tasks.Origin{})
	in = &replacement.Input{Text: t.InputText, Seq: cmp.Or(origin.Seq, int(index)+1), Values: origin.Values}
	if in.Values != nil {
		in.Text = strings.Join(in.Values, "\t")
	}
	in.Columns = each(replacement.AllValues(in), func(v string) []string { return []string{v} })
	return in, origin.Names
}

// replaceCommand gives the task of an input another command, in which replacement strings stand for the input.
// Without argv the task keeps its command.
func replaceCommand(t *tasks.Task, index uint32, argv []string) {
	if argv == nil {
		return
	}

	in, names := inputOf(t, index)
	if t.Kind != tasks.Git { // its command has a repository
		t.Kind = tasks.Command
	}
	t.Shell = ""
	t.Name = ""
	t.Source = ""
	t.Argv = nil
	t.Args = nil
	t.Content = nil

	takesInput := t.Origin != nil && t.Origin.Separate
	r := replacement.Parser{Left: "{", Right: "}", Width: math.MaxInt, Names: names}
	for _, s := range argv {
		word := r.Parse(s)
		takesInput = takesInput || word.HasReplacement()
		t.Argv = append(t.Argv, word.Arguments(in)...)
	}
	if !takesInput {
		t.Argv = append(t.Argv, replacement.AllValues(in)...)
	}

	t.UsesSlot = t.UsesSlot || slices.ContainsFunc(argv, func(s string) bool { return strings.Contains(s, tasks.SlotMark) })
}
