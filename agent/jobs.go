package agent

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/blob"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/tree"
)

// EventScheduleFailed is the event for a run of a schedule that has ended without success. Its data is a ScheduleFailure.
// The agent of the schedule gets it; with keepers, every member with the role master does.
const EventScheduleFailed = "schedule.failed"

// ScheduleFailure is the data of EventScheduleFailed. Its ids are short, because whole ids are keys.
type ScheduleFailure struct {
	Schedule string `json:"schedule"`
	Run      string `json:"run"`
	Name     string `json:"name"` // of the schedule, or its command
	Failed   int    `json:"failed"`
	Tasks    int    `json:"tasks"`
}

// otherJobs implements master.Jobs. It asks the API of the agent, which finds the owner of each job.
type otherJobs struct{ a *Agent }

func (j otherJobs) Counts(ctx context.Context, id tasks.ID) (counts master.Counts, open bool, err error) {
	r, err := j.a.local.client.Run(ctx, id)
	if e := (*api.Error)(nil); errors.As(err, &e) && e.Code == api.CodeOwnerAway {
		err = errors.New(e.Message) // also if no member is known by that id: it may have been away for long
	}
	return master.Counts{Queued: r.Queued, Running: r.Running, Done: r.Done, Failed: r.Failed, Cancelled: r.Cancelled, Lost: r.Lost}, r.FinishedAt == nil, err
}

func (j otherJobs) ScheduleFailed(schedule tasks.ID, run master.Summary) {
	to := tasks.On(j.a.id.id)
	if j.a.term != nil {
		to = tasks.Where(`"master" in role`)
	}
	data := ScheduleFailure{schedule.Short(), run.Run.Short(), cmp.Or(run.Name, run.Line), run.Tasks() - run.Done, run.Tasks()}
	if err := j.a.Send(j.a.ctx, to, EventScheduleFailed, data); err != nil {
		j.a.cfg.Logger.Printf("[WARN] agent: not all members have learnt that a run of a schedule failed: run=%s err=%q", run.Run, err)
	}
}

func (j otherJobs) Files(ctx context.Context, id tasks.ID) ([]tasks.Input, error) {
	f := &jobFiles{blobs: j.a.contents.Blobs, client: j.a.local.client}
	if err := f.addAll(ctx, id); err != nil {
		for i := range f.files {
			j.a.contents.Release(&f.files[i].Content)
		}
		if errors.Is(err, blob.ErrNotFound) {
			err = fmt.Errorf("%w: its files are gone; scagent fetch removes them", tasks.ErrBadTask)
		}
		return nil, err
	}
	made := map[string]int{}
	for _, in := range f.files {
		made[in.Name]++
	}
	for i, in := range f.files {
		if made[in.Name] > 1 {
			f.files[i].Name = f.makers[i] + "/" + in.Name
		}
	}
	return f.files, nil
}

// jobFiles copies the files of a job to this node, and holds them.
type jobFiles struct {
	blobs  *blob.Store
	client *client.Client
	files  []tasks.Input
	links  []tree.Entry // hard links of the present task; their files may come later
	makers []string     // for each file: the worker of its task, or the number of its input
}

func (f *jobFiles) addAll(ctx context.Context, id tasks.ID) error {
	results, err := f.client.Results(ctx, id)
	if err != nil {
		return err
	}
	defer results.Close()
	for {
		e, err := results.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if e.Result == nil {
			continue
		}
		maker := strings.ReplaceAll(e.Result.Worker, "/", "_")
		if len(results.Submitted().Tasks) == 0 { // a run of map
			maker = strconv.Itoa(e.Index + 1)
		}
		if err := f.addTask(ctx, e.Result); err != nil {
			return err
		}
		for len(f.makers) < len(f.files) {
			f.makers = append(f.makers, maker)
		}
	}
}

func (f *jobFiles) addTask(ctx context.Context, t *api.TaskStatus) error {
	first := len(f.files)
	f.links = nil
	for i := range t.Outputs {
		if err := f.addOutput(ctx, t.ID, &t.Outputs[i]); err != nil {
			return fmt.Errorf("output %q: %w", t.Outputs[i].Name, err)
		}
	}
	for _, link := range f.links {
		if i := slices.IndexFunc(f.files[first:], func(in tasks.Input) bool { return in.Name == link.Same }); i >= 0 {
			in := f.files[first+i]
			in.Name = link.Name
			f.blobs.Hold(in.Blob) // it is held already, so it is there
			f.files = append(f.files, in)
		}
	}
	return nil
}

func (f *jobFiles) addOutput(ctx context.Context, task tasks.ID, out *api.OutputStatus) (err error) {
	if out.Type == "" && out.Blob != "" && f.blobs.Hold(out.Blob) == nil { // this node has it
		f.files = append(f.files, tasks.Input{Name: out.FullName(), Mode: out.Mode, Content: tasks.Content{Blob: out.Blob, Size: out.Size}})
		return nil
	}
	content := io.NopCloser(bytes.NewReader(out.ContentBase64))
	if out.Blob != "" {
		if content, err = f.client.GetFile(ctx, task, out.Blob); err != nil {
			return err
		}
	}
	defer content.Close()
	switch out.Type {
	case "":
		return f.add(ctx, tasks.Input{Name: out.FullName(), Mode: out.Mode}, content)
	case api.TypeTree:
		return f.addTree(ctx, tree.NewReader(content))
	}
	return nil
}

// addTree adds the files and links of a tree. Its large files are outputs of their own.
func (f *jobFiles) addTree(ctx context.Context, r *tree.Reader) error {
	for {
		e, note, err := r.Next()
		in := tasks.Input{Name: e.Name, Mode: uint32(e.Mode), ModTime: e.ModTime}
		switch {
		case err == io.EOF:
			return nil
		case err != nil || note != "" || e.Apart || e.Mode.IsDir():
		case e.Mode.Type() == fs.ModeSymlink:
			in.Inline = []byte(e.Target)
			f.files = append(f.files, in)
		case e.Same == "":
			err = f.add(ctx, in, r.File(&e))
		default:
			f.links = append(f.links, e)
		}
		if err != nil {
			return err
		}
	}
}

func (f *jobFiles) add(ctx context.Context, in tasks.Input, content io.Reader) (err error) {
	if in.Blob, in.Size, err = f.blobs.Take(ctx, content, MaxBlobBytes); err == nil {
		f.files = append(f.files, in)
	}
	return err
}
