package delivery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/backoff"
)

const (
	// maxRecoveries is how often one fetch waits for lost files.
	maxRecoveries = 10
	// maxRemakeBlobs is how many hashes fit into one request.
	maxRemakeBlobs = 100_000
)

// remakePauses separate the questions about files that are being made again.
var remakePauses = backoff.Pauses{First: 100 * time.Millisecond, Max: 2 * time.Second}

// recoverTemp handles the error of writing the files of a task. If a temporary file was missing, it waits until all those
// that the fetch still needs are available, and returns nil. Results then returns the task once more.
func (f *Fetch) recoverTemp(ctx context.Context, t *schema.TaskStatus, failure error) error {
	if !missesTemp(failure) || f.recoveries >= maxRecoveries {
		return failure
	}

	f.recoveries++
	f.Results.Close()

	blobs, err := f.neededBlobs(ctx, t)
	if err == nil {
		err = f.await(ctx, blobs)
	}
	if err != nil {
		f.recoveries = maxRecoveries
		return err
	}

	f.Results.Forget(t)
	return nil
}

func missesTemp(err error) bool {
	var rejected *schema.Error
	if !errors.As(err, &rejected) {
		return false
	}
	return rejected.Code == schema.CodeTempLost || rejected.Code == schema.CodeTempUnreachable
}

// neededBlobs returns the selected temporary files of t, and of the tasks that the fetch has not reached. One round then
// makes all that are lost.
func (f *Fetch) neededBlobs(ctx context.Context, t *schema.TaskStatus) (blobs []string, _ error) {
	rest := f.Results.Rest()
	defer rest.Close()

	for len(blobs) < maxRemakeBlobs {
		for _, file := range t.Temp {
			if file.Blob != "" && f.Receiver.wants(file.FullName()) {
				blobs = append(blobs, file.Blob)
			}
		}

		e, err := rest.NextResult(ctx)
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, err
		}
		t = e.Result
	}
	return blobs, nil
}

// await returns when the newest results of the job name available versions of some files.
func (f *Fetch) await(ctx context.Context, blobs []string) error {
	said := map[string]bool{}
	awaited := 0
	for n := 1; ; n++ {
		state, err := f.Agent.Remake(ctx, f.Job, blobs, awaited)
		if err != nil {
			if err := f.Results.BackOff(ctx, err); err != nil {
				return err
			}
			continue
		}
		f.Results.Progress()
		awaited = state.Round

		switch {
		case state.Job != f.Job:
			return fmt.Errorf("the temporary files of retry round %s are missing; hint: fetch them from its job, %s", f.Job.Short(), state.Job.Short())
		case state.Wait == nil:
			return nil
		case !said[state.Waits]:
			said[state.Waits] = true
			f.Waiting(state.Waits)
		}

		if !wake.Wait(ctx, time.After(remakePauses.Nth(n))) {
			return context.Cause(ctx)
		}
	}
}
