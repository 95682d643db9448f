package agent

import (
	"context"
	"io"
	"io/fs"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/store/blob"
)

// tempInput returns a file that a task has left on its worker, as an input of a later task.
func tempInput(t *api.TaskStatus, f *api.OutputStatus) tasks.Input {
	in := tasks.Input{Name: f.FullName(), Mode: f.Mode, ModTime: f.ModTime}
	if f.Type == api.TypeDir {
		in.Mode |= uint32(fs.ModeDir)
		return in
	}
	if f.Type == api.TypeSymlink {
		in.Mode = uint32(fs.ModeSymlink)
		in.Inline = f.ContentBase64
		return in
	}

	if f.Size > 0 { // an empty file cannot get lost
		in.Content = tasks.Content{Blob: f.Blob, Size: f.Size, Holder: t.WorkerID}
	}
	return in
}

// addTemp adds the files that a task has left on its worker, and holds them there.
func (f *jobFiles) addTemp(made *taskFiles, t *api.TaskStatus) {
	var inputs []tasks.Input
	for i := range t.Temp {
		inputs = append(inputs, tempInput(t, &t.Temp[i]))
	}
	made.basis = master.BasisOfFiles(t.TempUsed)
	made.version = master.VersionOfTemp(t.ID, inputs)

	for i := range t.TempDirs { // the version omits them, because older workers report none
		inputs = append(inputs, tempInput(t, &t.TempDirs[i]))
	}

	for _, in := range inputs {
		if _, isTaken := made.byPath[in.Name]; isTaken {
			continue
		}

		if in.Blob != "" {
			f.contents.Hold(&in.Content)
		}
		made.byPath[in.Name] = in
	}
}

// followAgainAfter is the pause after the results of a job have broken off or ended.
const followAgainAfter = blob.FreshTime / 4

// HoldTemp implements master.TempHolder.
func (j otherJobs) HoldTemp(ctx context.Context, id tasks.ID) {
	held := map[heldTemp]*tasks.Content{}
	for {
		mayHaveTemp := j.followTemp(ctx, id, held)
		if !mayHaveTemp || !wake.Wait(ctx, time.After(followAgainAfter)) {
			break
		}
	}

	for _, c := range held {
		j.a.contents.Release(c)
	}
}

type heldTemp struct{ holder, hash string }

// followTemp holds the files in the results of a job, and adds them to held. It returns false at once if the first task
// that succeeds has none, so that the results of an ordinary job do not travel twice.
func (j otherJobs) followTemp(ctx context.Context, id tasks.ID, held map[heldTemp]*tasks.Content) (mayHaveTemp bool) {
	results, err := j.a.service.Follow(ctx, jobs.Job(id), jobs.FollowOptions{Muted: true})
	if err != nil {
		return true
	}
	defer results.Close()

	for {
		e, err := results.Next(ctx)
		if err != nil {
			return true
		}

		t := e.Result
		if t == nil || t.State != tasks.StateDone {
			continue
		}
		if len(t.Temp)+len(t.TempDirs)+len(held) == 0 {
			return false
		}

		for i := range t.Temp {
			c := tempInput(t, &t.Temp[i]).Content
			if key := (heldTemp{c.Holder, c.Blob}); c.Blob != "" && held[key] == nil {
				held[key] = &c
				j.a.contents.Hold(&c)
			}
		}
	}
}

// OpenTemp implements jobs.Extensions.
func (b backend) OpenTemp(ctx context.Context, c *tasks.Content) (io.ReadSeekCloser, error) {
	return b.contents.OpenTemp(ctx, c)
}

// OpenTempTree implements jobs.Extensions.
func (b backend) OpenTempTree(ctx context.Context, holder string, hashes []string) (io.ReadCloser, error) {
	return b.contents.OpenTempTree(ctx, holder, hashes)
}

// GetTempTree implements delivery.TreeSource.
func (c jobContents) GetTempTree(ctx context.Context, task tasks.ID, hashes []string) (io.ReadCloser, error) {
	return c.a.service.OpenTempTree(ctx, task, hashes)
}
