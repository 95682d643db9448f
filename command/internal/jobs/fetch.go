package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/received"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/store/tree"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// FetchCommand is "scagent fetch".
var FetchCommand = cmdutil.WithAgent(fetchFlags, runFetch)

// FetchOptions are the parsed arguments of fetch.
type FetchOptions struct {
	cmdutil.Common
	OutDir string
}

func fetchFlags(o *FetchOptions, f *cmdflag.Set) {
	o.OutDir = "."
	f.Text(&o.OutDir, "out-dir", "write the files below `DIR`")
	o.Common.Define(f)
	f.Finish = func(operands []string) error {
		if err := CheckIDs(operands[:min(len(operands), 1)]); err != nil {
			return err
		}
		for _, p := range operands[1:] {
			if _, err := path.Match(p, ""); err != nil {
				return fmt.Errorf("the pattern %q is wrong; want one such as *.gz", tasks.Shorten(p, 80))
			}
		}
		return nil
	}
}

// runFetch brings back the files that the tasks of a run or a task have made.
func runFetch(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *FetchOptions, operands []string) (int, error) {
	id, err := FindID(ctx, e, cl, operands[0])
	if err == nil {
		id, err = lastRunOf(ctx, e, cl, id)
	}
	if err != nil {
		return 0, err
	}

	before, err := cl.Run(ctx, id) // tasks that end later may be missing in the results
	if err != nil {
		return 0, err
	}

	cl = cl.WithView(schema.ViewInputs) // see rowForResume
	stream, err := cl.Results(ctx, id)
	if err != nil {
		return 0, err
	}

	results := follow.Resumed(e, stream, id, cl.Results)
	results.Past = true
	defer results.Close()

	s := stream.Submitted()
	f, err := NewFetcher(ctx, cl, o, id, &s, operands[1:])
	if err != nil {
		return 0, err
	}
	f.To.Resumer = results.Resumer

	fetch := &delivery.Fetch{
		Job:     id,
		Agent:   cl,
		Results: results,
		Writer:  &f.To,
		Layout:  f.layout,
		Write:   func(ctx context.Context, event *api.StreamEvent) error { return f.Fetch(ctx, e, event) },
		Waiting: func(why string) { e.Inform("waiting: %s", why) },
	}

	status := cmdutil.ExitOK
	gone := 0
	hadAllGone := true
	lastError := ""
	had := sync.OnceValue(func() received.Set { return received.Since(s.Run) })

	job := &follow.Job{Out: follow.NewStreams(e)}
	err = fetch.WriteResults(ctx, func(event *api.StreamEvent, err error) {
		if cmdutil.HasCode(err, api.CodeUnknownBlob) {
			gone++
			hadAllGone = hadAllGone && had().Has(event.Result)
		} else if err != nil && err.Error() != lastError {
			lastError = err.Error()
			status = e.Fail(err)
		}
		job.Step(ctx, event) // it prints only remarks, so it cannot fail
	})
	err = cmp.Or(err, checkResultsAreKept(&before.RunSummary, job.Results))

	addsToEarlierFetch := hadAllGone && f.To.Moved > 0 && before.Retries != nil
	if gone > 0 && addsToEarlierFetch {
		e.Inform("the files of %d %s were fetched before", gone, tasks.Plural(gone, "task", "tasks"))
		gone = 0
	}

	if err == nil {
		status = max(status, f.fetchCheckpoints(ctx, e, fetch, before.Tasks))
	}

	switch {
	case err != nil:
		return 0, err
	case gone > 0:
		status = e.Fail(ExplainRemoval(ctx, cl, id, FilesGoneError(gone)))
	case !f.hasFoundFiles() && status == cmdutil.ExitOK:
		if f.leftTemp {
			return 0, errors.New(delivery.TempNote(id))
		}
		return 0, ExplainRemoval(ctx, cl, id, delivery.NothingFetched(id, &before.RunSummary, f.To.Only, f.made))
	case status == cmdutil.ExitOK:
		f.sendReceipt(ctx, id, &s, &before.RunSummary)
	}

	if f.To.Project.Tasks > 0 {
		e.Inform("%s", follow.DescribeChanges(&f.To))
	} else if f.To.Moved > 0 {
		e.Inform("fetched %d %s of %d %s", f.To.Moved, tasks.Plural(f.To.Moved, "file", "files"), len(f.tasks), tasks.Plural(len(f.tasks), "task", "tasks"))
	}
	if f.leftTemp {
		e.Inform("%s", delivery.TempNote(id))
	}
	if missing := missingResults(id, &before.RunSummary); missing != "" {
		e.Note("%s", missing)
	} else if before.FinishedAt == nil {
		e.Note("%d of its tasks had not ended; fetch their files later", before.Queued+before.Running)
	}
	return status, nil
}

// Fetcher writes the files of tasks.
type Fetcher struct {
	o      *FetchOptions
	To     delivery.ResultWriter
	client *client.Client
	layout *delivery.Layout
	here   bool // the tasks were submitted on this host

	tasks map[tasks.ID]bool // with files
	made  tree.NameList     // all files of the tasks, also those that no pattern selects

	leftTemp      bool // files of -out-temp have stayed on their workers, for lack of a pattern
	hasLargeValue bool // the agent treats it as a file, but it is not written
	isOthers      bool // the job belongs to another user
}

// hasFoundFiles reports whether the job had something to fetch. Tasks may leave a project as it is.
func (f *Fetcher) hasFoundFiles() bool {
	p := &f.To.Project
	return f.To.Moved+f.To.Kept+p.Earlier > 0 || p.Tasks > 0 && len(f.To.Only) == 0
}

// hasOnlyCopied reports whether the project still lacks the changes, so the agent must keep them.
func (f *Fetcher) hasOnlyCopied() bool { return f.To.Project.Tasks > 0 && f.To.DirIsChosen }

// rowForResume returns the row by which the map of a project learns that it must not run a task again, or "".
func rowForResume(e *api.StreamEvent) string {
	if origin := e.Result.Origin; origin == nil || origin.Project == nil || origin.Project.Joblog == "" {
		return ""
	}

	in := inputOf(e)
	return follow.JoblogRow{Seq: in.Seq, Command: in.Command}.Line(e.Result, 0)
}

// sendReceipt tells the agent that the files were written, if these are all that an ended run has made.
func (f *Fetcher) sendReceipt(ctx context.Context, id tasks.ID, s *api.Submitted, run *api.RunSummary) {
	isWholeRun := len(f.To.Only) == 0 && (id == s.Run || !s.Several)
	switch {
	case !isWholeRun, run.FinishedAt == nil, f.hasLargeValue, f.hasOnlyCopied():
	case f.leftTemp: // a later job that takes these files needs the others too
	default:
		succeeded := run.Found || run.Done == run.Count
		f.client.SendReceipt(ctx, s.Run, schema.Receipt{OtherUser: f.isOthers}, succeeded) // after an error, the files stay longer
	}
}

// NewFetcher returns the fetcher for a task or run. only has patterns of the wanted files; none: all.
func NewFetcher(ctx context.Context, cl *client.Client, o *FetchOptions, id tasks.ID, s *api.Submitted, only []string) (*Fetcher, error) {
	info, err := cl.Info(ctx)
	if err != nil {
		return nil, err
	}

	f := &Fetcher{
		o:      o,
		To:     delivery.ResultWriter{Client: cl, Dir: o.OutDir, Elsewhere: true, Only: only},
		tasks:  map[tasks.ID]bool{},
		client: cl,
		here:   strings.HasPrefix(info.ID, id.Owner()) || s.From == info.ID,
	}

	f.To.Owner = schema.IdentityOf(&info)
	f.To.From = s.From
	f.To.DirIsChosen = o.Flags.IsSet("out-dir")
	f.To.JoblogRow = rowForResume
	if !f.here { // an earlier name of this host may be that of another one now
		f.To.Owner.Hosts = nil
	}

	f.layout = delivery.NewLayout(s, f.allowed)
	return f, nil
}

func (f *Fetcher) Fetch(ctx context.Context, e *cmdutil.Env, event *api.StreamEvent) error {
	t := event.Result
	f.hasLargeValue = f.hasLargeValue || len(t.Result) > tasks.MaxValueBytes
	f.isOthers = t.Owner != "" && !f.To.Owns(t)

	if dropped := outcome.DroppedFiles(t); dropped != "" {
		return fmt.Errorf("task %s was cancelled, and %s", t.ID.Short(), dropped)
	}
	if len(t.Outputs)+len(t.Temp)+len(t.TempDirs) == 0 {
		return nil
	}

	if len(t.Temp)+len(t.TempDirs) > 0 && len(f.To.Only) == 0 {
		f.leftTemp = true
	}

	before := f.To.Moved
	notes, err := f.To.WriteResult(ctx, f.layout, event)
	for _, n := range delivery.NotesBeyondError(t, notes) {
		e.Note("task %s: %s", t.ID.Short(), n)
	}

	for _, out := range slices.Concat(t.Outputs, t.Temp) { // the files of a tree have replaced it by now
		if out.Name == opaque.ResultName {
			f.hasLargeValue = true
		} else if out.Type != api.TypeDir {
			f.made.Add(out.FullName())
		}
	}
	if f.To.Moved > before {
		f.tasks[t.ID] = true
	}
	if err == nil && len(f.To.Only) == 0 && !f.hasOnlyCopied() {
		received.Add(t)
	}
	return err
}

// allowed returns the path for a file that belongs to a path on the host that submitted its task. On other hosts the path
// is always below -out-dir, since another host has chosen it.
func (f *Fetcher) allowed(at string) (string, error) {
	if f.here || filepath.IsLocal(at) {
		return at, nil
	}
	if !f.o.Flags.IsSet("out-dir") {
		return "", fmt.Errorf("a file belongs to %s on the host that submitted its task; fetch it there, or set -out-dir", printable.Text(at))
	}
	return delivery.Confine(at), nil
}
