package master

import (
	"slices"
	"strings"
)

// unansweredText ends the reason of a pending run until the first question about a job has an answer or has failed.
const unansweredText = ": its agent has not answered yet"

// awaitsFirstAnswerLocked reports whether r does not know yet why it waits for a job.
func (r *Run) awaitsFirstAnswerLocked() bool {
	isUnanswered := func(why string) bool { return strings.HasSuffix(why, unansweredText) }
	return r.pendingLocked() && r.ended == 0 && slices.ContainsFunc(r.extra.start.why, isUnanswered)
}
