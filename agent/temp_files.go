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
	"github.com/scagent/scagent/tasks/store/leftover"
)

// tempInput converts a temporary file, which task t has left on its worker, to an input for a later
// task.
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

// addTemp adds the temporary files that a task has left on its worker, and keeps the worker from
// removing them.
func (f *jobFiles) addTemp(made *taskFiles, t *api.TaskStatus) {
	var inputs []tasks.Input
	for i := range t.Temp {
		inputs = append(inputs, tempInput(t, &t.Temp[i]))
	}
	made.basis = master.BasisOfFiles(t.TempUsed)
	made.version = master.VersionOfTemp(t.ID, inputs)

	for i := range t.TempDirs { // not part of made.version, because stored versions lack them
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

// followAgainAfter is how long HoldTemp waits before it reopens a job's stream of results that has
// broken off or ended.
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

// followTemp protects the temporary files in a job's results from removal, and adds them to held.
// It returns false as soon as the first successful task has no such files, so that an ordinary
// job's results aren't transferred twice.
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

// OpenTemp implements jobs.Backend.
func (b backend) OpenTemp(ctx context.Context, c *tasks.Content) (io.ReadSeekCloser, error) {
	return b.contents.OpenTemp(ctx, c)
}

// OpenTempTree implements jobs.Backend.
func (b backend) OpenTempTree(ctx context.Context, holder string, hashes []string) (io.ReadCloser, error) {
	return b.contents.OpenTempTree(ctx, holder, hashes)
}

// UnprotectLeftovers implements jobs.Backend.
func (b backend) UnprotectLeftovers(ctx context.Context, holder string, set leftover.Set) {
	b.contents.UnprotectLeftovers(ctx, holder, set)
}

// GetTempTree implements delivery.TreeSource.
func (c jobContents) GetTempTree(ctx context.Context, task tasks.ID, hashes []string) (io.ReadCloser, error) {
	return c.a.service.OpenTempTree(ctx, task, hashes)
}
