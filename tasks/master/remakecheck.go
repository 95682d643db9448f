package master

import (
	"context"
	"crypto/sha256"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
)

const (
	// remakeAnswerTime is how long Remake waits for a check. Another node gives up on a request after 10 s.
	remakeAnswerTime = 5 * time.Second
	// remakeCheckAge is how long the result of a check waits for the caller's next question.
	remakeCheckAge = 10 * time.Second
)

// remakeChecks has the checks of temporary files whose result no caller has read. A check outlasts its request, because
// a holder may be silent, or hash large files first. Master.mu guards it.
type remakeChecks map[remakeQuestion]*remakeCheck

// remakeQuestion identifies the arguments of Remake.
type remakeQuestion struct {
	job     tasks.ID
	blobs   [sha256.Size]byte
	awaited int
}

// remakeCheck is one call of Job.remake.
type remakeCheck struct {
	done  bool
	ended bell
	state Remaking
	err   error
}

// checkingWait returns the reason for waiting while it is unknown whether the files of a job are lost.
func checkingWait(job tasks.ID) *tasks.Wait {
	return &tasks.Wait{Code: tasks.WaitRemake, Job: job, Detail: "their workers are being asked"}
}

// remakeInTime is remake within remakeAnswerTime. If that is too short, a later call with the same blobs gets the result.
func (j *Job) remakeInTime(ctx context.Context, blobs []string, awaited int) (Remaking, error) {
	m := j.m
	question := remakeQuestion{j.id, sha256.Sum256([]byte(strings.Join(blobs, ""))), awaited}

	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return Remaking{}, ErrClosed
	}

	c := m.remakeChecks[question]
	if c == nil {
		c = j.beginCheckLocked(question, blobs)
	}
	if !c.done {
		if err := m.waitLocked(ctx, &c.ended, remakeAnswerTime); err != nil {
			return Remaking{}, err
		}
	}

	switch {
	case m.closed:
		return Remaking{}, ErrClosed
	case !c.done:
		return Remaking{Wait: checkingWait(j.id)}, nil
	}
	m.remakeChecks.forget(question, c)
	return c.state, c.err
}

func (j *Job) beginCheckLocked(question remakeQuestion, blobs []string) *remakeCheck {
	m := j.m
	c := &remakeCheck{}
	m.remakeChecks[question] = c

	m.wg.Go(func() {
		state, err := j.remake(m.ctx, blobs, question.awaited)

		m.mu.Lock()
		defer m.mu.Unlock()
		c.state = state
		c.err = err
		c.done = true
		c.ended.ring()
		m.after(remakeCheckAge, func() { m.remakeChecks.forget(question, c) })
	})
	return c
}

// forget removes a check, unless a newer one has replaced it.
func (cs remakeChecks) forget(question remakeQuestion, c *remakeCheck) {
	if cs[question] == c {
		delete(cs, question)
	}
}
