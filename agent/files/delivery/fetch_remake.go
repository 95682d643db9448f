package delivery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/membership/wake"
)

const (
	// maxRecoveries limits how many times one fetch waits for lost files to be made again.
	maxRecoveries = 10
	// maxRemakeBlobs is how many hashes fit into one request.
	maxRemakeBlobs = 100_000
)

// remakePauses are the delays between polls while lost files are being made again.
var remakePauses = backoff.Pauses{First: 100 * time.Millisecond, Max: 2 * time.Second}

// recoverTemp handles failure, the error from writing the files of t. If a temporary file was lost
// or unreachable, it waits until all the temporary files that the fetch still needs are available,
// and returns nil. Results will then yield the task again. Any other failure is returned unchanged.
func (f *Fetch) recoverTemp(ctx context.Context, t *api.TaskStatus, failure error) error {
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
	var rejected *api.Error
	if !errors.As(err, &rejected) {
		return false
	}
	return rejected.Code == api.CodeTempLost || rejected.Code == api.CodeTempUnreachable
}

// neededBlobs returns the hashes of the selected temporary files of t and of the tasks that the
// fetch hasn't reached yet. Asking for them together lets a single retry round remake all the lost
// ones.
func (f *Fetch) neededBlobs(ctx context.Context, t *api.TaskStatus) (blobs []string, _ error) {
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

// await asks the agent to remake any of the given files that are lost, and polls until the job's
// newest results refer to available versions of them.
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
