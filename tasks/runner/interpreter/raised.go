package interpreter

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/opaque"
)

// withException returns the outcome of a call, with a cause if it has failed with a value.
func withException(out tasks.Outcome) tasks.Outcome {
	switch {
	case out.Encoding != tasks.JSON:
	case out.Code == tasks.Failed:
		out.Cause = &tasks.Cause{Code: opaque.CauseRaised}
	case out.Code == tasks.NotFound:
		out.Code = tasks.Failed
		out.Fault = tasks.FaultStart
		out.Cause = &tasks.Cause{Code: opaque.CauseNoModule}
	}
	return out
}

// hasValue reports whether a call has returned, or has described its exception.
func hasValue(out *tasks.Outcome) bool {
	return out.Code == tasks.OK || out.Cause.Is(opaque.CauseRaised) || out.Cause.Is(opaque.CauseNoModule)
}
