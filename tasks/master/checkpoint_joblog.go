package master

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/wire"
)

// A batch that resumes a joblog is a new job, so it can't find earlier checkpoints by position. It
// finds them by the tasks' inputs instead.

// resumables indexes the checkpoints from which another batch may continue, by joblog and input.
type resumables map[loggedInput][]*checkpoint

type loggedInput struct{ joblog, input string }

func (rs resumables) add(c *checkpoint) {
	if r := c.Resumable; r != nil {
		key := loggedInput{r.Joblog, r.Input}
		rs[key] = append(rs[key], c)
	}
}

func (rs resumables) remove(c *checkpoint) {
	if c.Resumable == nil {
		return
	}

	key := loggedInput{c.Resumable.Joblog, c.Resumable.Input}
	c.Resumable = nil

	rs[key] = slices.DeleteFunc(rs[key], func(other *checkpoint) bool { return other == c })
	if len(rs[key]) == 0 {
		delete(rs, key)
	}
}

// resumableOf returns the information by which a later batch with the same joblog finds the
// checkpoint of t. It returns nil if t has no joblog or isn't durable.
func resumableOf(t *task, what *tasks.Task) *record.Resumable {
	if t.run.Options.Joblog == "" || !t.run.durable {
		return nil
	}
	return &record.Resumable{Joblog: t.run.Options.Joblog, Input: what.InputText, Index: t.index, Digest: t.resumeDigest()}
}

// workDigest returns a hash of a task and its user, without the parts that do not affect what it computes.
func workDigest(spec []byte, edits ...func(*tasks.Task)) string {
	t, _ := wire.DecodeTask(spec) // can't fail, since it was decoded before
	for _, edit := range edits {
		edit(&t)
	}

	t = reuse.WorkOf(t)
	return fmt.Sprintf("%x", sha256.Sum256(wire.AppendTask(nil, &t)))
}

// resumeDigest returns the hash that a later task must match to resume from the checkpoint of t.
// The hash includes the user.
func (t *task) resumeDigest() string {
	return workDigest(t.Spec, func(what *tasks.Task) { what.Owner = ownership.InKeys(t.run.Options) })
}

// anyUser removes the user from a task before it is hashed, so that a colleague's retry gets the
// same digest.
func anyUser(t *tasks.Task) {
	t.By = ""
	t.Owner = ""
}

// beginJoblog is called for each new attended batch. If the batch starts its joblog afresh, earlier
// checkpoints can no longer be resumed through that joblog.
func (cs *checkpoints) beginJoblog(o *tasks.Options) {
	if o.Joblog == "" || o.Resumes {
		return
	}

	for key, all := range cs.resumable {
		if key.joblog == o.Joblog {
			cs.withdraw(slices.Clone(all)...)
		}
	}
}

// withdraw stops other jobs from resuming the given checkpoints. Retries of their own jobs can
// still use them.
func (cs *checkpoints) withdraw(all ...*checkpoint) {
	for _, c := range all {
		cs.resumable.remove(c)
		cs.write(c, func(error) {})
	}
}

// resume gives t the checkpoint that an equal task saved under the same joblog, if any. It is
// called when t is loaded into memory.
func (cs *checkpoints) resume(t *task, what *tasks.Task) {
	r := t.run
	if !r.Options.Resumes || r.Options.Reuse || what.Checkpoint == nil || what.Draft != nil || cs.byTask[t.ID] != nil {
		return
	}

	earlier, othersExist := cs.findEqual(t, what)
	if earlier == nil {
		if othersExist {
			r.noticeLocked("resume", fmt.Sprintf("tasks whose command, variables or files changed won't resume from their checkpoints (for example %q)", what.InputText))
		}
		return
	}

	cs.takeOver(t, earlier)
}

// resumeByKey gives t the checkpoint of an interrupted task with the same reuse key, if any. Such
// checkpoints are indexed without a joblog. It is called just before t is queued to run.
func (cs *checkpoints) resumeByKey(t *task) {
	key := t.reuse().key.String()
	if own := cs.byTask[t.ID]; own != nil {
		if own.Key != key { // a retry has changed the task
			own.Key = ""
			cs.withdraw(own)
		}
		return
	}

	for _, earlier := range slices.Backward(cs.resumable[loggedInput{input: key}]) {
		if len(cs.usable(earlier)) > 0 {
			cs.takeOver(t, earlier)
			return
		}
	}
}

// takeOver gives t the saved copies in earlier, a checkpoint of another job. No other job can then
// resume from earlier.
func (cs *checkpoints) takeOver(t *task, earlier *checkpoint) {
	c := cs.of(t)
	c.Copies = cs.usable(earlier)
	for _, saved := range c.Copies {
		saved.EachBlob(cs.cfg.Contents.Hold)
	}
	cs.charge(cs.byJob[c.Job], c.bytes())

	cs.write(c, func(error) {})
	cs.withdraw(earlier)
}

// findEqual returns the checkpoint of an equal task in another job, or nil. If several match, it
// prefers the one with the same index as t. othersExist reports whether a different task with the
// same input has a checkpoint.
func (cs *checkpoints) findEqual(t *task, what *tasks.Task) (equal *checkpoint, othersExist bool) {
	for _, c := range cs.resumable[loggedInput{t.run.Options.Joblog, what.InputText}] {
		switch {
		case c.Job == t.run.id || len(c.Copies) == 0:
		case c.Resumable.Digest != t.resumeDigest():
			othersExist = true
		case equal == nil || c.Resumable.Index == t.index:
			equal = c
		}
	}
	return equal, othersExist
}
