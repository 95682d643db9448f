package interpreter

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/children"
	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/opaque"
)

// No further call of a group starts beyond these limits.
const (
	maxGroupTime  = 50 * time.Millisecond
	maxGroupBytes = 256 << 10 // of values and output
)

// callGroup makes the calls of a group, see package opaque. Each finds a clean directory.
func (h *home) callGroup(ctx context.Context, w *children.Warm, a *tasks.Attempt) tasks.Outcome {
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
		if i > 0 && out.Cause.Is(opaque.CauseNoModule) { // it moves to another worker as the first call of a group
			break
		}
		if out.Code != tasks.OK {
			failGroup(&group, &out)
		}

		addUsage(&group, &out)
		group.MaxRSS = max(group.MaxRSS, out.MaxRSS)
		group.Cost = out.Cost // a call that is sampled is the last one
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

// failGroup gives a group the failure of its last call. The values of the others stay.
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

	failure, _ := json.Marshal(opaque.Failure{Reason: out.Code.String(), Message: out.Text}) // texts cannot fail
	return failure
}
