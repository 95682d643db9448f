package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"time"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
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

// Remaker has the lost files of -out-temp made again during a fetch.
type Remaker struct {
	Job     tasks.ID
	Results *Events // of Job
	Writer  *ResultWriter
	Ask     func(ctx context.Context, id tasks.ID, blobs []string, awaited int) (schema.Remaking, error) // see client.Client.Remake
	Waiting func(why string)                                                                             // is called for each new reason

	recoveries int
}

// Recover handles the error of writing the files of a task. If a temporary file was missing, it waits until all those
// that the fetch still needs are available, and returns nil. Results then returns the task once more.
func (r *Remaker) Recover(ctx context.Context, t *schema.TaskStatus, failure error) error {
	if !missesTemp(failure) || r.recoveries >= maxRecoveries {
		return failure
	}

	r.recoveries++
	r.Results.Close()

	blobs, err := r.neededBlobs(ctx, t)
	if err == nil {
		err = r.await(ctx, blobs)
	}
	if err != nil {
		r.recoveries = maxRecoveries
		return err
	}

	delete(r.Results.ended, seenKey{t.ID, t.Index})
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
func (r *Remaker) neededBlobs(ctx context.Context, t *schema.TaskStatus) (blobs []string, _ error) {
	rest := &Events{Resumer: r.Results.Resumer, Open: r.Results.Open, Past: true}
	rest.ended = maps.Clone(r.Results.ended)
	defer rest.Close()

	for len(blobs) < maxRemakeBlobs {
		for _, f := range t.Temp {
			if f.Blob != "" && r.Writer.wants(f.FullName()) {
				blobs = append(blobs, f.Blob)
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
func (r *Remaker) await(ctx context.Context, blobs []string) error {
	said := map[string]bool{}
	awaited := 0
	for n := 1; ; n++ {
		state, err := r.Ask(ctx, r.Job, blobs, awaited)
		if err != nil {
			if err := r.Results.BackOff(ctx, err); err != nil {
				return err
			}
			continue
		}
		r.Results.Progress()
		awaited = state.Round

		switch {
		case state.Job != r.Job:
			return fmt.Errorf("temporary files of the round %s are missing; fetch those of its job, %s", r.Job.Short(), state.Job.Short())
		case state.Wait == nil:
			return nil
		case !said[state.Waits]:
			said[state.Waits] = true
			r.Waiting(state.Waits)
		}

		if !wake.Wait(ctx, time.After(remakePauses.Nth(n))) {
			return context.Cause(ctx)
		}
	}
}
