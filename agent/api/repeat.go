package api

import (
	"cmp"
	"errors"
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/replacement"
)

// CodeNotRepeatable is the error code for tasks that the API cannot submit again.
const CodeNotRepeatable = "not_repeatable"

// retry submits a task again or, for a run, its tasks that are not done.
func (h *handler) retry(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	if o := h.o.Owners(); o != nil && o.poolOwns(id) {
		_, err := o.Elsewhere(w, r, id)
		return err
	}
	dry := isOn(r.URL.Query(), "dry_run", false)
	var req RetryRequest
	if err := h.decodeOptional(w, r, &req); err != nil {
		return err
	}
	again, err := h.b.Unfinished(id)
	if err == nil {
		return h.retryBatch(w, r, again, &req, dry)
	}
	if !errors.Is(err, master.ErrNoSubmission) {
		return h.unknown(id, err)
	}
	s, err := h.b.Repeat(id)
	if errors.Is(err, master.ErrNoSubmission) {
		return &Error{CodeNotRepeatable, "this agent does not keep the submission of these tasks; for tasks of map, run: scagent map -resume-failed", http.StatusConflict}
	}
	if errors.Is(err, tasks.ErrUnknown) && !strings.HasPrefix(h.b.Info().ID, id.Owner()) {
		return &Error{CodeUnknownTask, id.String() + " was submitted to node " + ownerName(h.b.APIMembers(), id) + "; repeat it there", http.StatusNotFound}
	}
	if err != nil {
		return h.unknown(id, err)
	}
	err = (&converter{ctx: r.Context(), b: h.b}).settle(&s.Task)
	if e := (*Error)(nil); errors.As(err, &e) && e.Code == CodeUnknownBlob {
		e.Message = "this agent does not have (any more) the files that were sent with it; submit it again"
	}
	if err != nil {
		return err
	}
	if s.Options, err = req.Options.change(s.Options); err != nil {
		return err
	}
	if req.Argv != nil {
		if s.Task.Kind != tasks.Command && s.Task.Kind != tasks.Git {
			return badRequest("argv is for commands, and the task is of kind %s", s.Task.Kind)
		}
		s.Task.Argv, s.Task.Shell = req.Argv, ""
	}
	if s.Task.StdinStream != "" {
		return &Error{CodeNotRepeatable, "its standard input was not kept; submit it again", http.StatusConflict}
	}
	s.Task.By, s.Options.Detached = userOf(r.Context()), true
	if dry {
		return h.dryRun(w, r, s)
	}
	return h.submitDetached(w, r, s)
}

// retryBatch makes a detached run of tasks of an earlier one.
func (h *handler) retryBatch(w http.ResponseWriter, r *http.Request, again *master.Repetition, req *RetryRequest, dry bool) (err error) {
	s := again.Submission
	s.Options.Durable, s.Options.Detached, s.Options.Unmatched = true, true, true
	s.Options.WaitWorkers = max(s.Options.WaitWorkers, tasks.DetachedWait)
	if s.Options, err = req.Options.change(s.Options); err != nil {
		return err
	}
	if dry {
		s.Target.N = 0 // a batch stores 1, which a submission may not have together with names
		for i, t := range again.Tasks {
			replaceCommand(&t, i, req.Argv)
			s.Task = t
			break
		}
		return h.dryRun(w, r, s)
	}
	b, _, err := h.b.APIBatch(s.Target, s.Options, again.Limit)
	if err != nil {
		return err
	}
	for i, t := range again.Tasks {
		replaceCommand(&t, i, req.Argv)
		t.By = userOf(r.Context())
		if err = (&converter{ctx: r.Context(), b: h.b}).settle(&t); err == nil {
			_, err = b.AddAt(r.Context(), i, &t)
		}
		if err != nil {
			break
		}
	}
	return answer(w, Submitted{Run: b.ID(), From: s.Options.From, Several: true, Tasks: []SubmittedTask{}}, handOver(b, cmp.Or(err, again.Err)))
}

// replaceCommand gives the task of an input another command, in which replacement strings stand for the input.
// Without argv the task keeps its command.
func replaceCommand(t *tasks.Task, index uint32, argv []string) {
	if argv == nil {
		return
	}
	origin := cmp.Or(t.Origin, &tasks.Origin{})
	in := &replacement.Input{Text: t.InputText, Seq: cmp.Or(origin.Seq, int(index)+1), Values: origin.Values}
	if in.Values != nil {
		in.Text = strings.Join(in.Values, "\t")
	}
	in.Columns = each(replacement.AllValues(in), func(v string) []string { return []string{v} })
	if t.Kind != tasks.Git { // its command has a repository
		t.Kind = tasks.Command
	}
	t.Shell, t.Name, t.Source = "", "", ""
	t.Argv, t.Args, t.Content = nil, nil, nil
	takesInput := origin.Separate
	r := replacement.Parser{Left: "{", Right: "}", Width: math.MaxInt, Names: origin.Names}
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
