package mapcmd

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// These limit one request for reusable results: at most maxAsked tasks, and about maxAskedFiles
// files.
const (
	maxAsked      = 256
	maxAskedFiles = 10_000
)

// reuser implements -reuse for map. It works a little ahead of feed, and finds the inputs whose
// results can be reused, so that their files needn't be uploaded. Only feed's goroutine uses it.
type reuser struct {
	describer taskMaker // makes tasks that have placeholders instead of uploaded files
	seen      reuse.Occurrences
	current   describedInput // the input that mapper.inputs yielded last
	why       string         // the note to print when the first task has to run

	common      *tasks.Task // receives the shared files when the first task has to run
	isSent      bool
	afterShared func() // may be nil

	sentPlaceholders bool // a task has been sent with placeholders
	isOutdated       bool // the shared files differ from their placeholders
}

// describedInput is an input together with its candidate for reuse.
type describedInput struct {
	job               openJob
	*sender.Candidate // nil if the task couldn't be made
	occurrence        uint32
}

// prepareReuse sets up m for -reuse. Its template starts with placeholders for the shared files,
// which are uploaded only if a task has to run.
func (m *mapper) prepareReuse(common *tasks.Task) error {
	described, err := reuse.Copy(common)
	if err != nil {
		return err
	}

	m.template = newTemplate(m.o, &described)
	m.taskMaker.template = m.template

	outputs := outputs.Collected(common)
	for _, r := range slices.Concat(m.o.each.results, m.o.each.temp) {
		outputs = append(outputs, r.Flag)
	}

	m.reuse = &reuser{describer: newTaskMaker(m.o, m.template), seen: reuse.Occurrences{}, common: common}
	m.reuse.why = m.o.reuser.WhyRun(common, outputs)

	if m.o.pipe.on { // blocks aren't checked in advance, and any of them may be reused
		if d := m.describe(*sampleInput(m.o.width(), 1, 1)); d.Candidate != nil {
			d.IsFound = !m.o.RunOptions.Renew
			m.sayUnseen(d.Candidate)
		}
	}
	return nil
}

// checkReuse returns an error if the job can't use -reuse, because its tasks can't be identified by
// their contents.
func (o *mapOptions) checkReuse(common tasks.Task) error {
	if o.reuser == nil {
		return nil
	}

	common.Dir += o.each.dir.Fill(sampleInput(o.width(), 1, 1), asIs)
	return o.reuser.Check(&common, tasks.Target{})
}

// inputs yields the inputs of the list. With -reuse, it sets reuser.current for each.
func (m *mapper) inputs(ctx context.Context) iter.Seq2[replacement.Input, error] {
	if m.reuse == nil || m.o.pipe.on { // a -pipe block has to be read anyway
		return m.o.table.inputs
	}

	return func(yield func(replacement.Input, error) bool) {
		ctx, stop := context.WithCancel(ctx)
		defer stop()

		read, readErr := m.readAhead(ctx)
		for first := range read {
			group, err := m.describeGroup(ctx, first, read)
			if err != nil {
				yield(first, err)
				return
			}

			for _, m.reuse.current = range group {
				if !yield(m.reuse.current.job.Input, nil) {
					return
				}
			}
		}

		if *readErr != nil {
			yield(replacement.Input{}, *readErr)
		}
	}
}

// readAhead reads the inputs in a goroutine, which may stay blocked on standard input. The error is set before the channel is closed.
func (m *mapper) readAhead(ctx context.Context) (<-chan replacement.Input, *error) {
	read := make(chan replacement.Input, maxAsked)
	failed := new(error)

	go func() {
		defer close(read)
		for in, err := range m.o.table.inputs {
			if *failed = err; err != nil {
				return
			}

			select {
			case read <- in:
			case <-ctx.Done():
				*failed = context.Cause(ctx)
				return
			}
		}
	}()
	return read, failed
}

// describeGroup describes in, along with any further inputs that are ready in more, and asks the
// agent in one request which of them can be reused.
func (m *mapper) describeGroup(ctx context.Context, in replacement.Input, more <-chan replacement.Input) ([]describedInput, error) {
	const maxDelay = 100 * time.Millisecond // reading new files takes time, and workers may be idle

	var group []describedInput
	var asked []*sender.Candidate
	began := time.Now()

	for files := 0; ; in = <-more {
		d := m.describe(in)
		group = append(group, d)
		if d.Candidate != nil {
			asked = append(asked, d.Candidate)
			files += len(d.Task.Inputs)
		}

		if len(more) == 0 || len(group) == maxAsked || files > maxAskedFiles || time.Since(began) > maxDelay {
			break
		}
	}

	batch := m.o.batch()
	err := m.o.reuser.Find(ctx, m.Sender, api.ReusableRequest{Target: batch.Target, Options: batch.Options}, asked...)
	for _, c := range asked {
		m.sayUnseen(c)
	}
	return group, err
}

func (m *mapper) sayUnseen(c *sender.Candidate) {
	if notice := m.o.reuser.UnseenNotice(c); notice != "" {
		m.adviseAtOnce(notice)
	}
}

// describe makes the task for an input, with placeholders for its files. It ignores errors, because
// inputTask will run into them again and report them.
func (m *mapper) describe(in replacement.Input) describedInput {
	d := describedInput{job: openJob{Input: in}}
	item, err := m.reuse.describer.itemOf(&d.job)
	if err != nil {
		return d
	}

	t := item.Task
	candidate, err := m.o.reuser.Describe(m.Builder, &item, allValues(&in))
	if err != nil || m.checkFiles(t) != nil {
		return d
	}

	sum, err := reuse.Sum(&tasks.Submission{Task: *t}, nil) // its trees are placeholders
	if err == nil {
		d.Candidate = candidate
		d.job.sent = item.Sent
		d.occurrence = m.reuse.seen.Next(sum)
		reuse.SetOccurrence(t, d.occurrence)
	}
	return d
}

// inputTask returns the task for the current input. With -reuse, its files are uploaded only if it
// may have to run.
func (m *mapper) inputTask(ctx context.Context, job *openJob) (*tasks.Task, error) {
	m.brokenJSON.check(m.template, &job.Input, m.warnAtOnce)

	if m.reuse == nil {
		return m.taskWithFiles(ctx, job)
	}

	d := &m.reuse.current
	isDescribed := d.Candidate != nil && d.job.Seq == job.Seq // -resume may give it another number
	if isDescribed && !d.NeedsFiles && !m.reuse.isOutdated {
		m.reuse.sentPlaceholders = true
		*job = d.job
		return d.Task, cmp.Or(m.firstResult(job), d.Mark(ctx, m.Sender, d.Task))
	}

	if err := m.sendShared(ctx); err != nil {
		return nil, err
	}

	t, err := m.taskWithFiles(ctx, job)
	if err == nil && d.Candidate != nil {
		reuse.SetOccurrence(t, d.occurrence)
	}
	if err == nil && isDescribed {
		err = d.Mark(ctx, m.Sender, t)
	}
	return t, err
}

// sendShared sends the files that all tasks share, once, with the first task that must run. It fails if they have changed since
// an earlier task was reused, because the job's results would mix two versions.
func (m *mapper) sendShared(ctx context.Context) error {
	r := m.reuse
	if r.isSent {
		return nil
	}

	m.sayWhy()
	if err := m.Builder.UploadDescribed(ctx); jobstream.IsAgentAway(err) {
		return err
	} else if err != nil {
		return flagError{err}
	}

	edited := m.Builder.Outdated()
	if edited != "" && r.sentPlaceholders {
		return flagError{fmt.Errorf("%s changed during the job, so the results would mix two versions; hint: run the same command again", printable.Text(edited))}
	}

	r.isOutdated = edited != ""
	r.isSent = true
	m.taskMaker.template = newTemplate(m.o, r.common)
	if r.afterShared != nil {
		r.afterShared()
	}
	return nil
}

func (m *mapper) sayWhy() {
	if m.reuse.why != "" {
		m.noteAtOnce(m.reuse.why)
		m.reuse.why = ""
	}
}

// printChanged implements -dry-run with -reuse. It prints the commands of only those tasks that
// would run.
func (m *mapper) printChanged(ctx context.Context) (int, error) {
	if len(m.o.JobInputs) > 0 || m.o.pipe.on {
		m.noteAtOnce("listing all tasks, because a dry run can't check files from other jobs or -pipe blocks")
	}

	var tally reuse.Tally
	status, err := printLines(m.Env, m.o, m.template, m.inputs(ctx), func() (isReused bool) {
		c := cmp.Or(m.reuse.current.Candidate, &sender.Candidate{Task: m.reuse.common})
		if c.CountIn(&tally); !c.IsFound {
			m.sayWhy()
		}
		return c.IsFound
	})

	if err == nil && !m.o.Quiet {
		m.printAtOnce(cmdmsg.Status, tally.Forecast())
	}
	return status, err
}
