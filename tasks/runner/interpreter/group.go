package interpreter

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/execution"
)

// Once a group of calls exceeds either of these limits, callGroup starts no more of its calls.
const (
	maxGroupTime  = 50 * time.Millisecond
	maxGroupBytes = 256 << 10 // total size of the values and output
)

// callGroup runs a task that is a group of calls (see opaque.IsGroup), with one call for each
// element of Args. It cleans the directory between calls, and returns their values as a JSON array.
// It stops early after a failure, or at maxGroupTime or maxGroupBytes.
func (h *home) callGroup(ctx context.Context, w *children.Warm, a *execution.Attempt) tasks.Outcome {
	env, err := encodeEnv(a)
	if err != nil {
		return process.Failure(ctx, err)
	}

	began := time.Now()
	group := tasks.Outcome{Encoding: tasks.JSON, Value: []byte("[")}
	for i, args := range a.Task.Args {
		out := h.call(ctx, w, a, slices.Concat([]byte(a.Task.Name+separator), []byte(args), env))
		if !hasValue(&out) && (i == 0 || ctx.Err() != nil) {
			return out
		}
		if i > 0 && out.Cause.Is(opaque.CauseNoModule) { // left for a later group, whose first call can move to another worker
			break
		}
		if out.Code != tasks.OK {
			failGroup(&group, &out)
		}

		addUsage(&group, &out)
		group.MaxRSS = max(group.MaxRSS, out.MaxRSS)
		group.Cost = out.Cost // a call long enough to be sampled ends the group
		group.Value = append(append(group.Value, elementOf(&out)...), ',')

		size := int64(len(group.Value)) + group.StdoutBytes + group.StderrBytes
		isFull := size > maxGroupBytes || time.Since(began) > maxGroupTime
		if out.Code != tasks.OK || isFull || !w.Alive() {
			break
		}
		if isClean := h.files.CleanForNextCall(); !isClean {
			break
		}
	}

	group.Value[len(group.Value)-1] = ']'
	return group
}

// failGroup marks a group as failed because of its last call. The values of the earlier calls are
// kept.
func failGroup(group, last *tasks.Outcome) {
	group.Code = tasks.Failed
	group.Text = last.Text
	group.Cause = &tasks.Cause{Code: opaque.CauseRaised}

	if hasValue(last) {
		group.Fault = last.Fault
		group.Cause = last.Cause
	}
}

func elementOf(out *tasks.Outcome) []byte {
	if hasValue(out) {
		return out.Value
	}

	failure, _ := json.Marshal(opaque.Failure{Reason: out.Code.String(), Message: out.Text}) // can't fail for strings
	return failure
}
