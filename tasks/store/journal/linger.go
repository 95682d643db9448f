package journal

import (
	"slices"
	"time"
)

// Records wait for the next submission for lingerFactor times as long as the last submission's
// transaction took, and at most for maxLinger. On a fast disk, a submitter may need longer than one
// transaction to wake up and return with its next job.
const (
	lingerFactor = 4
	maxLinger    = 2 * time.Millisecond
)

// lingering lets the records of running jobs share the syncs of the next submission.
//
// A program that enqueues jobs in a loop calls Try just after its previous call was stored. By
// then the writer would have begun to store the attempt of the previous job, so each submission
// would wait for two transactions. When the writer sees such a loop, it therefore waits a moment for
// the next submission. A lone job is never delayed, and neither is a program that waits for each
// result, because the attempt and the result take two transactions between its submissions.
//
// Lingering changes only when a transaction begins. Records keep their order, and done is still
// called after the sync.
type lingering struct {
	kind Kind // Config.SubmissionKind

	storedAt time.Time     // when the last submission reached the disk
	window   time.Duration // how soon after storedAt the next submission is expected
	others   int           // transactions since storedAt
	inLoop   bool          // the last submission came straight after the one before it
}

func (l *lingering) isSubmission(c call) bool {
	return !c.must && len(c.records) > 0 && c.records[0].Kind == l.kind
}

// noteStored updates the state after a transaction has stored calls. began is when the transaction
// started.
func (l *lingering) noteStored(calls []call, began time.Time) {
	i := slices.IndexFunc(calls, l.isSubmission)
	if i < 0 {
		if slices.ContainsFunc(calls, func(c call) bool { return len(c.records) > 0 }) {
			l.others++
		}
		return
	}

	// A negative gap means that there are several submitters, which share transactions anyway.
	gap := calls[i].triedAt.Sub(l.storedAt)
	l.inLoop = gap >= 0 && gap < l.window && l.others <= 1

	l.storedAt = time.Now()
	l.window = min(lingerFactor*l.storedAt.Sub(began), maxLinger)
	l.others = 0
}

// timeLeft returns how long the pending calls should still wait for a submission.
func (l *lingering) timeLeft(pending []call) time.Duration {
	if !l.inLoop || slices.ContainsFunc(pending, l.isSubmission) {
		return 0
	}
	return l.window - time.Since(l.storedAt)
}
