package mapcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/unsent"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// maxWaitingFiles is how many bytes may be uploaded for tasks that haven't started, since the agent
// keeps them on its disk. The files of the latest inputs may exceed it. Only tests change it.
var maxWaitingFiles int64 = 1 << 30

// feed sends a task for each input, until all inputs were read or no more are needed.
func (m *mapper) feed(ctx context.Context) {
	defer m.endInput()
	defer m.log.noteSkipped()

	found := false // whether there was any input
	for in, err := range m.inputs(ctx) {
		found = true
		more := false
		if err == nil {
			more, err = m.sendInput(ctx, in)
		}
		if !more {
			isDue := m.whenDue(func() { m.inputErr = err })
			givesUp := isDue && err != nil || m.brokeOff.Load()
			if givesUp {
				m.sendUnsent(in.Index) // errors are reported through the batch's events
			}
			return
		}
	}

	m.whenNotFull(func() { m.allRead = true })
	m.reportOmitted(found && m.skipped == 0) // a pattern may be meant for the files of a skipped input

	namesSources := len(m.o.sources) > 1 || len(m.o.sources) == 1 && m.o.sources[0].file != ""
	mayBeEmpty := m.o.noEmpty || m.o.pipe.on
	if !found && !mayBeEmpty && namesSources {
		m.adviseAtOnce(noInputsText)
	}
}

// endInput seals the batch, unless the command is cancelling the job before its last input. A seal
// that arrived before the cancellation would wrongly tell the agent that the job has all its
// inputs.
func (m *mapper) endInput() {
	m.mu.Lock()
	allRead := m.allRead
	m.mu.Unlock()

	isCancelled := m.Stop.Signalled() || m.outputFailed.Load()
	if allRead || !isCancelled {
		m.batch.Seal()
	}
}

// whenNotFull waits until isFull is false, and then calls f with mu held. If no more inputs are
// needed, it returns false without calling f.
func (m *mapper) whenNotFull(f func()) (more bool) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for m.isFull() && m.feeding.Err() == nil {
		m.progress.Wait()
	}
	if m.feeding.Err() != nil || m.Stop.Signalled() {
		return false
	}

	f()
	return true
}

// sendInput sends the task of an input, unless the joblog has it. It reports whether more inputs are
// needed. An error ends the reading of inputs.
func (m *mapper) sendInput(ctx context.Context, in replacement.Input) (more bool, err error) {
	if skip, line := m.log.skipOrNumber(&in); skip {
		m.claimResults(&in)
		return m.whenNotFull(func() {
			m.skipped++
			m.log.out.WriteString(line)
		}), nil
	}

	if m.o.pipe.on {
		if more := m.awaitWindow(ctx); !more {
			return false, nil
		}
	}

	job := &openJob{Input: in}
	var t *tasks.Task
	err = m.batch.Persist(ctx, func() (err error) {
		t, err = m.inputTask(ctx, job)
		return err
	})

	switch {
	case errors.As(err, new(flagError)), err != nil && m.o.pipe.on: // a stream must not continue after a gap
		return false, fmt.Errorf("input %d: %w", in.Seq, err)
	case err != nil:
		return m.reportUnsent(&in, err), nil
	}

	more = m.whenNotFull(func() {
		job.order = m.sent
		m.openJobs[int(job.Index)] = job
		m.waitingBytes += job.files
		m.sent++
		m.Stop.SetEmpty(false)
	})
	if !more {
		return false, nil
	}

	// The stream of events reports why a task could not be added.
	addErr := m.batch.Add(&api.BatchTask{Index: &in.Index, TaskSpec: api.TaskSpec(*t)})
	return addErr == nil, nil
}

// taskWithFiles returns the complete task of an input.
func (m *mapper) taskWithFiles(ctx context.Context, job *openJob) (*tasks.Task, error) {
	item, err := m.itemOf(job)
	if err != nil {
		return nil, err
	}
	m.conversions.check(m.template, &job.Input, m.adviseAtOnce)

	if err := m.firstResult(job); err != nil {
		return nil, err
	}
	if m.o.pipe.on {
		m.addBlock(&item)
	}

	if err := m.Builder.Build(ctx, &item); err != nil {
		return nil, err
	}
	if err := m.checkFiles(item.Task); err != nil {
		transfer.DropBlobs(m.Client, item.Uploaded)
		return nil, err
	}

	job.sent = item.Sent
	job.own = item.Files
	job.blobs = item.Uploaded
	if !m.o.pipe.on { // with -pipe, the window limits uploads, and grows with the pool
		job.files = item.UploadedBytes
	}

	return item.Task, nil
}

// reportOmitted prints the final warnings about -exclude. If hasSeenAll is set, every file has been
// examined, so it also reports patterns that matched nothing.
func (m *mapper) reportOmitted(hasSeenAll bool) {
	b := m.Builder
	b.Filter.Report(b.Note, b.Terms.Gitignore)
	if hasSeenAll {
		b.Filter.ReportUnmatched(b.Note)
	}
}

const noInputsText = "no inputs were given; hint: to give inputs on the command line, put them after :::"

// noteAtOnce prints a note immediately, without waiting its turn among the output of tasks. -q
// hides it.
func (m *mapper) noteAtOnce(text string) {
	if !m.o.Quiet {
		m.printAtOnce(cmdmsg.Note, text)
	}
}

// adviseAtOnce prints a warning immediately, unless -q was given.
func (m *mapper) adviseAtOnce(text string) {
	if !m.o.Quiet {
		m.warnAtOnce(text)
	}
}

// warnAtOnce prints a warning immediately, even with -q.
func (m *mapper) warnAtOnce(text string) { m.printAtOnce(cmdmsg.Warning, text) }

func (m *mapper) printAtOnce(level cmdmsg.Level, text string) {
	if m.bar != nil {
		io.WriteString(m.Env.Stderr, "\r\x1b[K")
	}
	m.Env.Messages().Print(level, "%s", printable.Text(text))
}

// reportUnsent handles an input whose task could not be made, and reports whether more inputs are needed.
func (m *mapper) reportUnsent(in *replacement.Input, err error) (more bool) {
	if !m.whenDue(func() { m.countUnsent(in, err) }) {
		return false
	}
	return m.sendDraft(in, err) == nil
}

// sendDraft adds a failed task to the job, for an input whose real task couldn't be built. This
// command has already counted the failure, and ignores the task's events.
func (m *mapper) sendDraft(in *replacement.Input, reason error) error {
	t, _ := m.draft(in)
	t.Draft = cmp.Or(t.Draft, &unsent.Draft{})
	t.Draft.Reason = printable.Text(reason.Error())
	return m.batch.Add(&api.BatchTask{Index: &in.Index, TaskSpec: api.TaskSpec(*t)})
}

// sendUnsent tells the agent that no task could be sent for the input with the given index.
func (m *mapper) sendUnsent(index uint32) error {
	return m.batch.Add(&api.BatchTask{Index: &index, TaskSpec: api.TaskSpec{Kind: m.template.common.Kind}, Unsent: true})
}

// countUnsent counts an input whose task could not be sent as failed. It is not in the joblog, because
// nothing has run.
func (m *mapper) countUnsent(in *replacement.Input, err error) {
	m.ended++
	m.unsent++
	m.tally.Bad++
	m.summary.Add(outcome.FailedInput(in), "", printable.Text(err.Error()))
}
