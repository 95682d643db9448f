package mapcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/hints"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// mapper runs a task for each input. One goroutine reads the inputs and sends the tasks (feed),
// another one handles all events and prints (run), and a third one draws the bar.
type mapper struct {
	*sender.Sender
	taskMaker               // only feed calls its methods
	template  *taskTemplate // constant; with -reuse, only the taskMaker's template gets the shared files
	reuse     *reuser       // nil without -reuse
	batch     *follow.Feeder
	log       *joblog
	labels    *label.Workers
	printer   follow.Printer
	prefix    *prefixPrinter // wrapped by printer; nil unless printsPrefix is true
	saved     *savedOutput   // wrapped by printer; nil unless there are both a project and a joblog
	bar       *follow.Bar
	files     *delivery.Receiver
	closing   follow.ClosingLine
	noticed   wake.Signal // wakes watchHolds after each notice

	sample       *tasks.Task // a sample task, used to find the matching workers
	watchesSlots sync.Once

	feeding     context.Context // ends when no more inputs are needed
	stopFeeding context.CancelFunc

	outputFailed atomic.Bool // the output cannot be written, so the command cancels the run
	brokeOff     atomic.Bool // the files of a block cannot be written, so the command sends no further blocks

	// mu guards the fields below, and the output that run writes. run holds it while it handles an
	// event.
	mu             sync.Mutex
	progress       sync.Cond // signalled when an event is handled or no more inputs are needed
	tally          outcome.Tally
	ended          int
	neverStarted   int              // tasks that were cancelled before they started
	summary        outcome.Summary  // of failed inputs
	preparation    string           // the progress of workers preparing tasks, shown beside the bar
	sealed         bool             // -halt or another client has stopped the run before its last input
	tasksCancelled bool             // a client has cancelled tasks, other than through -halt
	cancelledBy    string           // the user of that client, if known
	refused        error            // why the agent accepts no more tasks
	failed         error            // why files could not be written
	openJobs       map[int]*openJob // by the index of the task
	tags           follow.Tags      // nil without -tag
	current        *openJob         // the input whose event is being handled
	conflicts      int              // how many conflicts came before the one in failed
	sameConflicts  int              // how many consecutive earlier tasks had the conflict in failed
	fileWarnings   fileWarnings
	saidNumbered   bool  // noteNumberedDirs has printed its note
	sent           int   // how many tasks were sent
	matchingSlots  int   // 0 until the window first fills up
	waitingBytes   int64 // bytes of files whose tasks have not started
	skipped        int   // how many inputs were skipped
	unsent         int   // inputs that failed before they had a task
	handsOver      bool  // the job is being detached, and needs all inputs now
	listed         int   // how many tasks the agent's stored list has; 0 if there is no list
	allRead        bool  // all inputs were read
	inputErr       error // why the inputs could not be read or sent

	slots       slotCount       // only feed uses it
	conversions conversionWatch // only taskWithFiles uses it
	brokenJSON  brokenJSONWatch // only inputTask uses it
}

// openJob is an input whose task has not ended.
type openJob struct {
	replacement.Input
	worker  string               // the worker's label in its latest event
	order   int                  // its position among the sent tasks, starting at 0
	files   int64                // its share of mapper.waitingBytes
	own     []transfer.InputFile // its own -in files
	blobs   []string             // the blobs uploaded for it
	outputs outputs.List         // its task's output patterns
	sent    *tasks.Sent          // the record of the files sent with it
	places  []delivery.Place     // where its result files go
}

func newMapper(s *sender.Sender, o *mapOptions, template *taskTemplate) *mapper {
	m := &mapper{
		Sender:    s,
		template:  template,
		taskMaker: newTaskMaker(o, template),
		labels:    label.NewWorkers(&api.Submitted{}),
		bar:       newBar(s.Env, o),
		noticed:   wake.New(),
		openJobs:  map[int]*openJob{},
	}

	if o.tag {
		m.tags = follow.Tags{}
	}

	m.Out.Bar = m.bar
	m.progress.L = &m.mu
	m.summary.SetImage(o.ImageName())
	o.table.note = m.adviseAtOnce
	o.builder.Note = m.noteAtOnce
	return m
}

// request returns the request that opens the run.
func (m *mapper) request() api.BatchRequest {
	r := m.o.batch()
	r.Command = m.template.common.TypedLine()
	r.Options.Halt = m.o.haltOfRun().Text()
	r.Detachable = !m.o.Detach

	if o := m.o; o.sendsBeyondLimit() {
		r.Options.AtOnce = o.AtOnce
		r.Limit = min(o.AtOnce+minOrderedWindow, master.MaxBatchLimit)
	}

	r.Starts = !m.o.Detach && m.o.packsEach() // isFull needs to know when tasks start
	r.Ordered = m.o.keep
	return r
}

// run sends the tasks and handles the job's events until it ends. It returns the exit status, or an
// error if scagent itself failed.
func (m *mapper) run(ctx context.Context) (int, error) {
	m.feeding, m.stopFeeding = context.WithCancel(context.Background())
	job := &follow.Job{
		Source:    m.batch,
		Out:       m.Out,
		Inspect:   m.inspect,
		Label:     m.label,
		Files:     m.deliverFiles,
		Printer:   m.printer,
		Ended:     m.result,
		HowToKeep: hints.HowToKeep(m.Env, &m.o.Job),
		NameOf:    func(*api.StreamEvent) string { return fmt.Sprint("input ", m.current.Seq) },
		Reuses:    m.reuse != nil,
		HasImage:  m.o.ImageName() != "",
		HasPath:   m.o.SetsVariable("PATH"),
		NeedsGPU:  m.o.NeedsGPU(),
		Flushed:   func() error { return cmp.Or(m.saved.removePrinted(), m.log.out.Flush()) },
		Mu:        wakingLock{&m.progress},
		Cancel: func(ctx context.Context) error {
			m.outputFailed.Store(true)
			m.stopFeeding()
			return m.Cancel(ctx, m.batch.Run)
		},
	}

	if !m.o.JSON && !m.o.JSONStream { // a script expects a result for each task
		job.Leaves = func() bool { return m.Stop.Signalled() && m.LeavesBeforeChanges(m.batch.Run) }
	}

	// Nothing waits for feed: it can block on standard input after the last task has ended.
	go m.feed(ctx)
	defer m.locked(m.stopFeeding)

	endBar := cmdutil.Background(ctx, func(ctx context.Context) {
		for m.bar != nil && wake.Wait(ctx, time.After(barEvery)) {
			m.locked(func() { m.draw() })
		}
	})

	endWatch := cmdutil.Background(ctx, m.watchHolds)

	err := job.Run(ctx)
	logErr := m.log.out.Wait()
	endWatch()
	endBar()
	if err := cmp.Or(err, logErr); err != nil {
		return 0, err
	}
	if m.batch.HasRejoined() {
		m.locked(func() { m.failed = cmp.Or(m.failed, job.GapError()) })
	}
	m.locked(func() { m.failed = cmp.Or(m.failed, m.Out.MixedOutput()) })
	return m.close(ctx, job.Broken)
}

// wakingLock is a sync.Locker for a condition's lock. Unlock also wakes all goroutines that are
// waiting on the condition.
type wakingLock struct{ *sync.Cond }

func (l wakingLock) Lock() { l.L.Lock() }

func (l wakingLock) Unlock() {
	l.Broadcast()
	l.L.Unlock()
}

// locked calls f with mu held, and then wakes feed.
func (m *mapper) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
	m.progress.Broadcast()
}

// isFull reports whether feed has to wait: until earlier tasks have ended or been printed, or until
// tasks with files have started.
func (m *mapper) isFull() bool {
	if m.handsOver {
		return false
	}
	return m.isWindowFull() || m.waitingBytes >= maxWaitingFiles
}

// draw draws the bar, unless there is no task to count.
func (m *mapper) draw() (isDrawn bool) {
	total, known := m.o.table.total-m.skipped, true
	if m.o.table.total < 0 {
		total, known = m.sent, m.allRead
	}
	if total == 0 && m.ended == 0 {
		m.bar.Clear()
		return false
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
	return true
}

// holdPollEvery is how often the agent is asked whether a held job has been released.
const holdPollEvery = time.Second

// watchHolds pauses the progress bar while the job is on hold. The agent sends a notice for a hold
// but not for a release, so this checks the job after every notice, and then polls until it is
// released.
func (m *mapper) watchHolds(ctx context.Context) {
	for m.bar != nil && wake.Wait(ctx, m.noticed) {
		for {
			run, err := m.Client.Run(ctx, m.batch.Run)
			if err == nil { // the events report a lost agent
				m.locked(func() { m.bar.SetPaused(run.Held) })
			}

			isReleased := err == nil && !run.Held
			if isReleased || !wake.Wait(ctx, time.After(holdPollEvery)) {
				break
			}
		}
	}
}

// notice handles a notice event from the agent. The progress of setups is shown beside the bar.
// Without a bar, it is printed once, if a setup takes long.
func (m *mapper) notice(e *api.StreamEvent) {
	if e.Progress.Is(tasks.ProgressPreparation) {
		progress := printable.Text(e.Progress.Detail)
		m.preparation = progress
		if m.bar == nil {
			m.Out.NotePreparation(progress)
		}
		return
	}
	switch e.Detach {
	case api.DetachBegun:
		m.handsOver = true
	case api.DetachDone:
		m.handsOver = true
		m.Stop.Detach()
	case api.DetachOff:
		if !m.handsOver {
			return
		}
		m.handsOver = false
	}

	text, level := printable.Text(e.Text), follow.LevelOfNotice(e.Text)
	m.Out.Advise(level, "%s", text)
	if level == cmdmsg.Status {
		m.Env.RecordWait(text)
	}
	m.noticed.Send()
}

// inspect sets m.current to the input that an event belongs to. It handles notices and rejections
// itself, and returns false for events that need no further processing.
func (m *mapper) inspect(e *api.StreamEvent) bool {
	if e.Type == api.StreamNotice {
		m.notice(e)
		return false
	}

	job := m.openJobs[e.Index]
	if job != nil {
		m.waitingBytes -= job.files // after the first event, they no longer count as waiting
		job.files = 0
	}
	if e.Error != nil {
		m.rejected(job, e.Error)
		return false
	}
	if job == nil || e.Type == api.StreamStarted {
		return false
	}

	m.current = job
	job.worker = m.labels.ForEvent(e)
	if !m.o.JSONStream {
		e.Index = job.order // WholePrinter orders the tasks by Index
	}
	m.tags.Add(e.Index, job.Text)
	if e.Result == nil {
		m.Hint.Event(e)
	}
	return true
}

// label returns the label for the current task, which is its worker. With -lb, labels appear only
// in messages, so it returns "input N" instead.
func (m *mapper) label(*api.StreamEvent) string {
	if m.o.lines {
		return fmt.Sprint("input ", m.current.Seq)
	}
	return m.current.worker
}

// rejected handles the agent's refusal of a task. ErrSealed isn't a failure, and only means that
// the job was stopped.
func (m *mapper) rejected(job *openJob, err error) {
	if errors.Is(err, tasks.ErrSealed) {
		m.sealed = true
	} else {
		if job != nil && !errors.Is(err, tasks.ErrNoMatch) {
			err = fmt.Errorf("input %d (%q): %w", job.Seq, phrase.Shorten(job.Text, 80), err)
		}
		if m.o.pipe.on && errors.Is(err, tasks.ErrNoMatch) {
			err = fmt.Errorf("%w; hint: to let blocks wait longer for a worker, raise -wait-workers", err)
		}
		m.refused = err
	}
	m.stopFeeding()
}

// deliverFiles writes the files of the current task, and decides whether the joblog gets it.
func (m *mapper) deliverFiles(ctx context.Context, e *api.StreamEvent) (notes []string, err error) {
	job, t := m.current, e.Result
	err = m.saveOutput(job, e)

	hasFiles := len(m.o.Outputs)+len(m.o.each.results) > 0 || m.o.HasProject()
	if hasFiles && err == nil {
		notes, err = m.writeFiles(ctx, job, t)
	}

	isFinished := err == nil && !outcome.Cancelled(t) // -resume must not skip an input whose files were not written
	if isFinished && m.o.joblog != "" {
		m.log.out.Expect(e.Index, follow.JoblogRow{Seq: job.Seq, Command: m.template.line(&job.Input)})
	}

	switch {
	case m.prefix == nil:
	case isFinished:
		m.prefix.finished[job.order] = true
	default:
		if err != nil {
			m.brokeOff.Store(true)
		}
		m.stopFeeding() // no later block would be printed
	}
	return notes, err
}

// result counts the result of the current task.
func (m *mapper) result(end follow.Ending) {
	job, t := m.current, end.Result
	notes, err := end.Notes, end.Err
	defer delete(m.openJobs, int(job.Index)) // whenDue must see the result counted first
	defer m.sayHint(job, end.StreamEvent)

	transfer.DropBlobs(m.Client, job.blobs)
	m.ended++
	if outcome.Cancelled(t) {
		m.noteSavedFiles(job, notes, err)
		if dropped := outcome.DroppedFiles(t); dropped != "" {
			m.Out.Warn("input %d: %s", job.Seq, dropped)
		} else if why := outcome.WhyCancelled(t); why != "" && m.tally.Cancelled == 0 && !outcome.Halted(t) {
			m.Out.Advise(cmdmsg.Error, "%s", why)
		}
		if t.StartedAt == nil {
			m.neverStarted++
		}
		m.tally.Add(t)
		m.noteCanceller(t)
		return
	}

	if err != nil {
		m.noteUnwritten(job, err)
	} else {
		m.noteNumberedDirs(job, t)
	}
	m.Out.NoteTemp(t.Run, t)
	m.fileWarnings.print(m.Out.Printer, job.Seq, notes)

	m.tally.Add(t)
	m.closing.Add(t)
	if outcome.ExitStatus(t) != cmdutil.ExitOK {
		worker := render.If(t.Worker != "", job.worker) // without a worker, the label is the number of the task
		m.summary.AddTask(outcome.FailedInput(&job.Input), worker, outcome.CauseOf(t), t)
	} else if outcome.FailedBefore(t) {
		m.summary.AddRetried(outcome.FailedInput(&job.Input))
	}
}

// close prints the final messages. It returns the exit status, or an error if scagent itself
// failed. broken is the error that ended the event stream, if any.
func (m *mapper) close(ctx context.Context, broken error) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	isPrinted := broken == nil && !m.outputHasGap()
	if isPrinted {
		m.failed = cmp.Or(m.failed, m.saved.printRest())
	}

	if m.bar != nil {
		m.preparation = ""
		if m.draw() {
			io.WriteString(m.Env.Stderr, "\n")
		}
		m.Out.Bar = nil // leave the final bar on the screen
	}

	m.fileWarnings.printRepeats(m.Out.Printer)
	halt := m.haltMessage()
	halted := halt != ""
	if !halted { // otherwise the message of the halt gives the total
		m.summary.Total = m.ended
	}
	m.summary.Print(m.Out.Printer)

	wasStopped := m.Stop.Signalled() || m.runCancelled() || m.tasksCancelled
	if broken != nil && m.Stop.Detached() {
		m.Out.Status("the job is still running; hint: follow it with: scagent attach %s", m.batch.Run.Short())
	} else if wasStopped || broken != nil {
		m.Out.Status("%s", m.stopped(broken == nil))
	}

	m.noteDropped()

	if halted {
		m.Out.Status("%s", halt)
	}
	m.Out.Flush() // standard error; a failure cannot be reported anywhere
	m.failed = cmp.Or(m.failed, follow.FinishFiles(ctx, m.Env, m.files, nil))
	if isPrinted && m.failed == nil {
		m.log.forgetDelivered()
	}

	err := cmp.Or(broken, m.refused, m.inputErr, m.failed)
	hasFound := halted && m.o.Halt.What == "success"
	if broken == nil && !wasStopped {
		m.sayLastWords(err, hasFound)
	}

	switch {
	case m.Stop.Signalled() || m.runCancelled():
		return cmdutil.ExitCancelled, nil
	case err != nil:
		return 0, err
	case len(m.openJobs) > 0 && !halted && m.tally.Cancelled == 0:
		return 0, errors.New("lost the connection to the agent, so the running tasks are cancelled")
	case hasFound:
		return cmdutil.ExitOK, nil
	}
	return m.tally.MapExitStatus(), nil
}

// sayLastWords prints the final messages of a job that wasn't interrupted: a project's closing
// line, and the commands for dealing with failed tasks. If the command itself failed with err, the
// closing line is omitted. hasFound means that -halt stopped the job on success, so no retry is
// suggested.
func (m *mapper) sayLastWords(err error, hasFound bool) {
	if m.o.HasProject() && err == nil {
		m.closing.Print(m.Env, m.files.Tally())
	}

	agentHasJob := m.Client.Addr() != client.ThisProcess && !m.o.pipe.on
	switch out := m.Env.Messages(); {
	case !agentHasJob || hasFound:
	case m.o.joblog != "": // retry wouldn't update the log
		m.tally.SuggestNextSteps(out, m.batch.Run, "by repeating this command with -resume-failed")
	case !m.allRead: // retry would lack the remaining inputs
		m.tally.SuggestNextSteps(out, m.batch.Run, "")
	default:
		m.tally.SuggestRetry(out, m.batch.Run)
	}
}
