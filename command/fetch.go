package command

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// fetchOptions are the parsed arguments of fetch.
type fetchOptions struct {
	common
	outDir string
}

func fetchFlags(o *fetchOptions, f *flagSet) {
	o.outDir = "."
	f.str(&o.outDir, "out-dir", "write the files below `DIR`")
	o.common.define(f)
	f.finish = func(operands []string) error {
		if err := checkIDs(operands[:min(len(operands), 1)]); err != nil {
			return err
		}
		for _, p := range operands[1:] {
			if _, err := path.Match(p, ""); err != nil {
				return fmt.Errorf("the pattern %q is wrong; want one such as *.gz", shorten(p, 80))
			}
		}
		return nil
	}
}

// runFetch brings back the files that the tasks of a run or a task have made.
func runFetch(ctx context.Context, e *Env, cl *client.Client, o *fetchOptions, operands []string) (int, error) {
	id, err := findID(ctx, cl, operands[0])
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
	stream, err := cl.Results(ctx, id)
	if err != nil {
		return 0, err
	}
	results := &resumedResults{resumer: &resumer{env: e, id: id}, client: cl, stream: stream, seen: map[tasks.ID]bool{}}
	defer results.close()

	s := stream.Submitted()
	f, err := newFetcher(ctx, cl, o, id, &s, operands[1:])
	if err != nil {
		return 0, err
	}
	f.to.resumer = results.resumer

	status, gone := exitOK, 0
	next := func() (api.StreamEvent, error) { return results.next(ctx) }
	err = eachResult(next, func(event *api.StreamEvent) {
		if err := f.fetch(ctx, e, event); hasCode(err, api.CodeUnknownBlob) {
			gone++
		} else if err != nil {
			status = e.fail(err)
		}
	})
	if gone > 0 && f.to.moved > 0 && before.Retries != nil { // a fetch between two rounds has removed them
		e.inform("the files of %d %s were fetched before", gone, plural(gone, "task", "tasks"))
		gone = 0
	}
	switch {
	case err != nil:
		return 0, err
	case gone > 0:
		status = e.fail(fmt.Errorf("the agent no longer has the files of %d %s; it removes them when they were fetched", gone, plural(gone, "task", "tasks")))
	case f.to.moved+f.to.kept == 0 && status == exitOK:
		return 0, nothingFetched(id, &before.RunSummary, f.to.only, f.made)
	case status == exitOK && len(f.to.only) == 0 && before.FinishedAt != nil && (id == s.Run || !s.Several):
		cl.DropOutputs(ctx, s.Run) // after an error, the files stay
	}
	if f.to.moved > 0 {
		e.inform("fetched %d %s of %d %s", f.to.moved, plural(f.to.moved, "file", "files"), f.tasks, plural(f.tasks, "task", "tasks"))
	}
	if before.FinishedAt == nil {
		e.note("%d of its tasks had not ended; fetch their files later", before.Queued+before.Running)
	}
	return status, nil
}

// fetcher writes the files of tasks.
type fetcher struct {
	o       *fetchOptions
	to      resultWriter
	labels  *labels
	several bool // the files of each task get a directory
	here    bool // the tasks were submitted on this host

	tasks int           // with files
	made  tree.NameList // all files of the tasks, also those that no pattern selects
}

// newFetcher returns the fetcher for a task or run. only has patterns of the wanted files; none: all.
func newFetcher(ctx context.Context, cl *client.Client, o *fetchOptions, id tasks.ID, s *api.Submitted, only []string) (*fetcher, error) {
	info, err := cl.Info(ctx)
	if err != nil {
		return nil, err
	}

	return &fetcher{
		o:       o,
		to:      resultWriter{fileWriter: fileWriter{client: cl, dir: o.outDir, elsewhere: true}, only: only, swept: map[string]bool{}},
		labels:  newLabels(s),
		several: s.JobSeveral || s.Several && len(s.Tasks) > 0 && !s.InBatch,
		here:    strings.HasPrefix(info.ID, id.Owner()) || s.From == info.ID,
	}, nil
}

func (f *fetcher) fetch(ctx context.Context, e *Env, event *api.StreamEvent) error {
	t := event.Result
	if dropped := droppedFiles(t); dropped != "" {
		return fmt.Errorf("task %s was cancelled, and %s", t.ID.Short(), dropped)
	}
	if len(t.Outputs) == 0 {
		return nil
	}
	origin := cmp.Or(t.Origin, &tasks.Origin{}) // an older agent sends none
	var places []place
	sub := "" // for files without a place
	for name, at := range origin.Places {
		switch at, err := f.allowed(at); {
		case err != nil:
			return err
		case name == "":
			sub = at
		case filepath.IsAbs(at):
			places = append(places, place{name, at})
		default:
			places = append(places, place{name, filepath.Join(f.o.outDir, at)})
		}
	}
	if f.several {
		sub = filepath.Join(sub, f.labels.directory(event))
	}
	before := f.to.moved
	notes, err := f.to.writePlaces(ctx, t, places, sub, origin.Outputs)
	for _, n := range notesBeyondError(t, notes) {
		e.note("task %s: %s", t.ID.Short(), n)
	}
	for _, out := range t.Outputs { // the files of a tree have replaced it by now
		if out.Type != api.TypeDir {
			f.made.Add(out.FullName())
		}
	}
	if f.to.moved > before {
		f.tasks++
	}
	return err
}

// allowed returns the path for a file that belongs to a path on the host that submitted its task. On other hosts the path
// is always below -out-dir, since another host has chosen it.
func (f *fetcher) allowed(at string) (string, error) {
	if f.here || filepath.IsLocal(at) {
		return at, nil
	}
	if !f.o.flags.isSet("out-dir") {
		return "", fmt.Errorf("a file belongs to %s on the host that submitted its task; fetch it there, or set -out-dir", clean(at))
	}
	at = filepath.Join(string(filepath.Separator), strings.TrimPrefix(at, filepath.VolumeName(at))) // without any ..
	return at[1:], nil
}
