package interpreter

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
)

// withException adds a Cause to the outcome of a call that failed and returned a description of its
// exception. The cause is CauseNoModule if the function could not be loaded, and otherwise
// CauseRaised.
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
