package mapcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/command/internal/submit"
	"github.com/scagent/scagent/command/internal/top"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/outputs"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// mapper runs a task for each input. One goroutine reads the inputs and sends the tasks (feed),
// another one handles all events and prints (run), and a third one draws the bar.
type mapper struct {
	*submit.Sender
	o        *mapOptions
	batch    *client.Batch
	template *taskTemplate
	log      *joblog
	labels   *label.Workers
	printer  follow.Printer
	prefix   *prefixPrinter // inside printer; nil unless printsPrefix
	bar      *follow.Bar
	files    transfer.ResultWriter

	feeding     context.Context // ends when no more inputs are needed
	stopFeeding context.CancelFunc

	// mu guards the fields below, and what run writes. The goroutine of run holds it while it handles an event.
	mu             sync.Mutex
	progress       sync.Cond // an event was handled, or no more inputs are needed
	tally          outcome.Tally
	ended          int
	neverStarted   int              // tasks that were cancelled before they started
	summary        outcome.Summary  // of failed inputs
	preparation    string           // see follow.Preparation
	sealed         bool             // -halt or another client has stopped the run before its last input
	tasksCancelled bool             // a client has cancelled tasks, and not for -halt
	cancelledBy    string           // the user of that client, if known
	refused        error            // why the agent accepts no more tasks
	failed         error            // why files could not be written
	openJobs       map[int]*openJob // by the index of the task
	sent           int              // tasks
	waitingBytes   int64            // bytes of files whose tasks have not started
	skipped        int              // inputs
	unsent         int              // inputs that failed before they had a task
	allRead        bool             // all inputs were read
	inputErr       error            // why the inputs could not be read or sent

	// results has the hash of each result's path, of which there may be millions, and the number
	// of its input. Only feed uses it.
	results map[uint64]int32
	seed    maphash.Seed

	slots       slotCount       // only feed uses it
	conversions conversionWatch // only inputTask uses it
}

// openJob is an input whose task has not ended.
type openJob struct {
	replacement.Input
	order    int              // among the sent tasks, from 0
	received int64            // bytes that its last attempt wrote
	files    int64            // bytes of its files that count as waiting
	blobs    []string         // uploaded for it
	outputs  outputs.List     // of its task
	sent     *tasks.Sent      // of its inputs
	places   []transfer.Place // of its results
}

func newMapper(s *submit.Sender, o *mapOptions, template *taskTemplate) *mapper {
	m := &mapper{
		Sender:   s,
		o:        o,
		template: template,
		labels:   label.NewWorkers(&api.Submitted{}),
		bar:      newBar(s.Env, o),
		files:    transfer.ResultWriter{Client: s.Client, Dir: o.OutDir},
		openJobs: map[int]*openJob{},
		results:  map[uint64]int32{},
		seed:     maphash.MakeSeed(),
	}

	m.Out.Bar = m.bar
	m.setPrinter()
	m.progress.L = &m.mu
	m.summary.SetImage(o.ImageName())
	o.table.note = m.noteAtOnce
	return m
}

// request returns the request that opens the run.
func (m *mapper) request() api.BatchRequest {
	r := m.o.batch()
	r.Command = m.template.common.TypedLine()
	r.Options.Halt = m.o.haltOfRun().Text()
	return r
}

// run returns the exit status, or an error of scagent's own.
func (m *mapper) run(ctx context.Context) (int, error) {
	m.feeding, m.stopFeeding = context.WithCancel(context.Background())
	a := follow.StartReading(func() (api.StreamEvent, error) {
		e, err := m.batch.Next()
		if e.Error != nil { // it is about one task, and event handles it
			err = nil
		}
		return e, err
	}, m.batch.Close)

	// Nothing waits for feed: it can block on standard input after the last task has ended.
	go m.feed(ctx)
	defer a.Close()
	defer m.locked(m.stopFeeding)

	endBar := cmdutil.Background(ctx, func(ctx context.Context) {
		for m.bar != nil && wake.Wait(ctx, time.After(barEvery)) {
			m.locked(m.draw)
		}
	})

	event := func(e *api.StreamEvent) { m.locked(func() { m.event(ctx, e) }) }
	err := a.PrintAll(event, func() { m.locked(m.printer.End) }, m.flush)
	endBar()
	if err != nil {
		m.stopFeeding()
		a.CancelRun(m.Client, m.batch.Submitted().Run)
		return 0, err
	}
	return m.close(a.Broken)
}

// locked calls f with mu held, and then wakes feed.
func (m *mapper) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
	m.progress.Broadcast()
}

// isFull reports whether feed has to wait: with -k until an earlier task has been printed, and otherwise until
// tasks with files have started.
func (m *mapper) isFull() bool {
	if m.o.keep && m.unprinted() >= max(maxOpenOrdered, m.o.AtOnce) {
		return true
	}
	return m.waitingBytes >= maxWaitingFiles
}

// flush writes the buffered text.
func (m *mapper) flush() error {
	m.mu.Lock()
	defer m.mu.Unlock()

	// -resume must not skip a block whose output could not be written.
	if m.prefix != nil {
		if err := m.Out.Flush(); err != nil {
			return err
		}
	}

	// The output is written also if the joblog cannot be.
	logErr := m.log.flush()
	outErr := m.Out.Flush()
	return cmp.Or(logErr, outErr)
}

func (m *mapper) draw() {
	total, known := m.o.table.total-m.skipped, true
	if m.o.table.total < 0 {
		total, known = m.sent, m.allRead
	}

	if m.Out.Open { // the bar would replace this line
		io.WriteString(m.Env.Stderr, "\n")
		m.Out.Open = false
	}

	counts := follow.Counts{
		Ended:     m.ended,
		Failed:    m.tally.Bad - m.tally.Cancelled,
		Cancelled: m.tally.Cancelled,
		Total:     total,
		Known:     known,
	}
	m.bar.Draw(counts, m.preparation, m.Env.Width)
}

// notice prints a notice. The progress of setups appears beside the bar, or else once.
func (m *mapper) notice(e *api.StreamEvent) {
	if e.Progress.Is(tasks.ProgressPreparation) {
		progress := printable.Text(e.Progress.Detail)
		m.preparation = progress
		if m.bar == nil {
			m.Out.NotePreparation(progress)
		}
		return
	}
	m.Out.Note("%s", printable.Text(e.Text))
}

func (m *mapper) event(ctx context.Context, e *api.StreamEvent) {
	if e.Type == api.StreamNotice {
		m.notice(e)
		return
	}

	job := m.openJobs[e.Index]
	if job != nil {
		if e.Type == api.StreamResult {
			defer delete(m.openJobs, e.Index) // not earlier, see whenDue
		}
		m.waitingBytes -= job.files // after the first event, they no longer count as waiting
		job.files = 0
	}

	if e.Error != nil {
		m.rejected(job, e.Error)
		return
	}
	if job == nil || e.Type == api.StreamResult && e.Result == nil {
		return // not about a task that was sent
	}

	label := m.labels.ForEvent(e)
	if !m.o.JSONStream {
		e.Index = job.order // by which WholePrinter orders the tasks
	}

	switch e.Type {
	case api.StreamOutput:
		job.received += e.CutBytes + int64(len(e.DataBase64))
	case api.StreamAgain:
		job.received = 0
	case api.StreamResult:
		m.result(ctx, label, job, e)
		m.sayHint(job, e)
		return
	}

	m.print(label, job, e)
	m.Hint.Event(e)
}

// print gives an event to the printer. With -lb, the label appears only in messages, which name the input.
func (m *mapper) print(label string, job *openJob, e *api.StreamEvent) {
	if m.o.lines {
		label = fmt.Sprint("input ", job.Seq)
	}
	m.printer.Event(label, e)
}

// rejected handles an error for a task that the agent did not accept. ErrSealed is no failure: it means that
// the run was stopped.
func (m *mapper) rejected(job *openJob, err error) {
	if errors.Is(err, tasks.ErrSealed) {
		m.sealed = true
	} else {
		if job != nil && !errors.Is(err, tasks.ErrNoMatch) {
			err = fmt.Errorf("input %d, %q: %w", job.Seq, tasks.Shorten(job.Text, 80), err)
		}
		if m.o.pipe.on && errors.Is(err, tasks.ErrNoMatch) {
			err = fmt.Errorf("%w; -wait-workers sets how long a block waits for a worker", err)
		}
		m.refused = err
	}
	m.stopFeeding()
}

// result handles the result of a task.
func (m *mapper) result(ctx context.Context, label string, job *openJob, e *api.StreamEvent) {
	t := e.Result
	var notes []string
	var err error
	if len(m.o.Outputs)+len(m.o.each.results) > 0 {
		m.mu.Unlock() // large files take long, and feed goes on meanwhile
		notes, err = transfer.WriteResults(ctx, m.Client, t, func() ([]string, error) { return m.writeFiles(ctx, job, t) })
		m.mu.Lock()
	}

	isFinished := err == nil && !outcome.Cancelled(t) // -resume must not skip an input whose files were not written
	switch {
	case isFinished && m.prefix != nil:
		m.prefix.finished[job.order] = func() { m.logResult(job, e) }
	case isFinished:
		m.logResult(job, e)
	case m.prefix != nil:
		m.stopFeeding() // no later block would be printed
	}

	m.print(label, job, e)
	transfer.DropBlobs(m.Client, job.blobs)
	m.ended++
	if outcome.Cancelled(t) {
		m.noteSavedFiles(job, notes, err)
		if why := outcome.WhyCancelled(t); why != "" && m.tally.Cancelled == 0 && !outcome.Halted(t) {
			m.Out.Note("%s", why)
		}
		if t.StartedAt == nil {
			m.neverStarted++
		}
		m.tally.Add(t)
		m.noteCanceller(t)
		return
	}

	if err != nil {
		m.failed = fmt.Errorf("input %d: %w", job.Seq, err)
	}
	m.Out.Remark(fmt.Sprint("input ", job.Seq), t)
	for _, n := range notes {
		m.Out.Note("input %d: %s", job.Seq, n)
	}

	m.tally.Add(t)
	if outcome.ExitStatus(t) != cmdutil.ExitOK {
		worker := render.If(t.Worker != "", label) // without a worker, the label is the number of the task
		m.summary.AddTask(outcome.FailedInput(&job.Input), worker, outcome.CauseOf(t), t)
	}
}

// logResult adds a task to the joblog.
func (m *mapper) logResult(job *openJob, e *api.StreamEvent) {
	if m.o.joblog == "" {
		return
	}

	if m.o.keepsOutput() {
		for _, o := range top.KeptOutput(e) {
			job.received += o.CutBytes + int64(len(o.DataBase64))
		}
	}
	m.log.add(&job.Input, m.template.line(&job.Input), e.Result, job.received)
}

// close prints the last messages, and returns the exit status or an error of scagent's own. broken is
// the error that ended the events.
func (m *mapper) close(broken error) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.bar != nil {
		m.preparation = ""
		m.draw()
		io.WriteString(m.Env.Stderr, "\n")
		m.Out.Bar = nil // its last drawing stays
	}

	for _, l := range m.summary.Lines() {
		m.Out.Note("%s", l)
	}

	if errors.Is(broken, io.EOF) {
		broken = nil
	}

	wasStopped := m.Stop.Signalled() || m.runCancelled() || m.tasksCancelled
	if wasStopped || broken != nil {
		m.Out.Note("%s", m.stopped(broken == nil))
	}

	m.noteDropped()

	halt := m.haltMessage()
	halted := halt != ""
	if halted {
		m.Out.Note("%s", halt)
	}
	m.Out.Flush() // standard error; a failure cannot be reported anywhere

	switch err := cmp.Or(broken, m.refused, m.inputErr, m.failed); {
	case m.Stop.Signalled() || m.runCancelled():
		return cmdutil.ExitCancelled, nil
	case err != nil:
		return 0, err
	case len(m.openJobs) > 0 && !halted && m.tally.Cancelled == 0:
		return 0, errors.New("the agent hung up; the running tasks are cancelled")
	case halted && m.o.Halt.What == "success":
		return cmdutil.ExitOK, nil
	}
	return m.tally.MapExitStatus(), nil
}
