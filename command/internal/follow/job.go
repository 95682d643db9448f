package follow

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"iter"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/notice"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

const (
	// maxWaitingEvents is how many events are read ahead of the printer. When the queue is
	// full, the reader waits, and the tasks wait for the reader.
	maxWaitingEvents = 64

	// maxUnflushedEvents is how many events may pass before their output is written.
	maxUnflushedEvents = 1000
	// pipeGrace is how long the command waits for cancelled tasks to end when its
	// standard output is closed.
	pipeGrace = 10 * time.Second

	// changesGrace is how long an interrupted command waits for the changes of its cancelled tasks to be stored.
	changesGrace = 50 * time.Millisecond
)

// Source delivers each event of a job exactly once. Next returns io.EOF after the last event, and
// an error if its context ends.
type Source interface {
	Next(context.Context) (api.StreamEvent, error)
	Close()
}

// Job follows a job: for each task it writes the files, prints the output, and counts the result.
// Only Source and Out are required.
type Job struct {
	Source Source
	Out    *Streams

	// Inspect is called first for each event, and may modify it. If it returns false, the event is
	// skipped.
	Inspect func(*api.StreamEvent) bool
	Label   func(*api.StreamEvent) string

	// Files downloads the files of a finished task. It is called without Mu held.
	Files   func(context.Context, *api.StreamEvent) (notes []string, err error)
	Printer Printer
	Endings *outcome.Endings
	Ended   func(Ending)
	Reuses  bool // the job is known to have -reuse

	// HasImage, HasPath, NeedsGPU and HowToKeep describe the job for the notes about its tasks, and
	// are copied to notice.Context. NameOf returns the name that those notes use for a task. The
	// default is the task's label.
	HasImage  bool
	HasPath   bool
	NeedsGPU  bool
	HowToKeep func(name string) string
	NameOf    func(*api.StreamEvent) string

	// Flushed is called when the printed output has been written.
	Flushed func() error

	// Cancel is called to stop the job if its output can't be written. If it is nil, the job keeps
	// running.
	Cancel func(context.Context) error

	// Leaves is polled once the only remaining work is for the agent to store the project changes
	// of cancelled tasks. If it returns true, Run returns without waiting for those tasks' results.
	// If it is nil, Run waits.
	Leaves func() bool

	// Mu is held while the printer and the callbacks above run, except for Files, Cancel and
	// Leaves.
	Mu sync.Locker

	// Run sets these fields.
	Broken    error // the error that ended the event stream early
	Unwritten error // the latest error from Files
	Results   int   // how many results were handled
	Gaps      int   // how many tasks have incomplete output

	// Closing summarizes the results of tasks that ran in a project.
	Closing ClosingLine

	hasGap          map[tasks.ID]bool
	onlyChangesLeft bool // the agent has sent tasks.ProgressChanges
	reuse           reuseCount
	programs        programWatch
	outputBytes     int64
	ballast         []byte // see tuneHeap
}

// Ending describes a finished task: its result event, its label, and what Job.Files returned.
type Ending struct {
	*api.StreamEvent
	Label string
	Notes []string
	Err   error
}

// Run follows the job to its last event, and closes the source. It returns an error if the output cannot be written.
func (j *Job) Run(ctx context.Context) error {
	j.prepare()

	defer j.Source.Close()
	if j.Printer == nil {
		return j.runWithoutOutput(ctx)
	}

	reading, stop := context.WithCancel(ctx)
	events := j.readAhead(reading)
	defer func() {
		for range events {
		}
	}()
	defer stop()

	err := j.printAll(ctx, events)
	if err != nil && j.Cancel != nil {
		j.cancelAndWait(events)
	}
	return err
}

// Step handles one event and flushes its output. It is for callers that read the events themselves,
// and so use neither Run nor Source.
func (j *Job) Step(ctx context.Context, e *api.StreamEvent) error {
	j.prepare()
	j.handle(ctx, e)
	return j.flush()
}

func (j *Job) prepare() {
	if j.Mu == nil {
		j.Mu = new(sync.Mutex)
	}
	if j.hasGap == nil {
		j.hasGap = map[tasks.ID]bool{}
	}
}

// runWithoutOutput is the event loop for a Job without a Printer. It doesn't read ahead, so Files
// may use the source too.
func (j *Job) runWithoutOutput(ctx context.Context) error {
	for e := range j.read(ctx) {
		if err := j.Step(ctx, &e); err != nil {
			return err
		}
	}

	j.Finish()
	return nil
}

// Finish prints any pending notes about the tasks. Call it after the last Step.
func (j *Job) Finish() {
	j.prepare()
	j.Mu.Lock()
	defer j.Mu.Unlock()

	j.Out.Notices.Finish()
	j.Out.Err.Flush()
}

func (j *Job) read(ctx context.Context) iter.Seq[api.StreamEvent] {
	return func(yield func(api.StreamEvent) bool) {
		for {
			e, err := j.Source.Next(ctx)
			if err != nil && err != io.EOF {
				j.Broken = err
			}
			if err != nil || !yield(e) {
				return
			}
		}
	}
}

func (j *Job) readAhead(ctx context.Context) <-chan api.StreamEvent {
	events := make(chan api.StreamEvent, maxWaitingEvents)
	go func() {
		defer close(events)
		for e := range j.read(ctx) {
			events <- e
		}
	}()
	return events
}

// printAll handles all events, and then prints the closing notes. Events that arrive together are
// flushed in a single write.
func (j *Job) printAll(ctx context.Context, events <-chan api.StreamEvent) error {
	unflushed := 0
	for e, ok := j.next(events); ok; e, ok = j.next(events) {
		j.handle(ctx, &e)

		unflushed++
		if len(events) > 0 && unflushed < maxUnflushedEvents {
			continue
		}
		unflushed = 0
		if err := j.flush(); err != nil {
			return err
		}
	}

	j.Mu.Lock()
	j.Printer.End()
	j.Out.Notices.Finish()
	j.programs.reportBuilds(j.Out, j.NeedsGPU)
	j.reuse.report(j.Out, j.Reuses)
	j.Mu.Unlock()

	return j.flush()
}

// next returns the next event. It returns false after the last event, or if Leaves reports that the
// command should stop waiting.
func (j *Job) next(events <-chan api.StreamEvent) (api.StreamEvent, bool) {
	for j.onlyChangesLeft && j.Leaves != nil {
		select {
		case e, ok := <-events:
			return e, ok
		case <-time.After(changesGrace):
		}

		if j.Leaves() {
			return api.StreamEvent{}, false
		}
	}

	e, ok := <-events
	return e, ok
}

func (j *Job) handle(ctx context.Context, e *api.StreamEvent) {
	if e.Progress.Is(tasks.ProgressChanges) {
		j.onlyChangesLeft = true
		return
	}

	j.Mu.Lock()
	defer j.Mu.Unlock()

	if e.Result != nil {
		j.programs.takeBuilds(e.Result)
	}
	if j.Inspect != nil && !j.Inspect(e) {
		return
	}
	j.countGap(e)
	j.tuneHeap(e)
	j.Out.noteEarlierRound(e)

	end := Ending{StreamEvent: e}
	if j.Label != nil {
		end.Label = j.Label(e)
	}

	if e.Result != nil && j.Files != nil {
		end.Notes, end.Err = j.writeFiles(ctx, e)
		j.Unwritten = cmp.Or(end.Err, j.Unwritten)
	}
	if j.Printer != nil {
		j.Printer.Event(end.Label, e)
	}

	if e.Result == nil {
		return
	}

	j.Results++
	if origin := e.Result.Origin; origin != nil && origin.Project != nil {
		j.Closing.Add(e.Result)
	}
	j.reuse.add(e.Result)
	if j.Endings != nil {
		j.Endings.Add(e.Index, end.Label, e.Result, end.Err)
	}
	if j.Ended != nil {
		j.Ended(end)
	}
	j.showNotices(end)
}

func (j *Job) showNotices(end Ending) {
	if j.Out.Notices == nil {
		return
	}

	known := notice.Context{Name: end.Label, HasImage: j.HasImage, HasPath: j.HasPath, NeedsGPU: j.NeedsGPU}
	known.HowToKeep = j.HowToKeep
	known.OmitsFailures = j.Out.Quiet
	if j.NameOf != nil && end.Result.Notice != "" { // the name is needed only for the task's own notice
		known.Name = j.NameOf(end.StreamEvent)
	}
	j.Out.Notices.Show(end.Result, known)
}

// writeFiles calls Files, releasing Mu for the duration of the call.
func (j *Job) writeFiles(ctx context.Context, e *api.StreamEvent) (notes []string, err error) {
	j.Mu.Unlock()
	defer j.Mu.Lock()
	return j.Files(ctx, e)
}

// tuneHeap makes the garbage collector run less often once the job has printed a lot. Every event
// is garbage, and with a command's small heap there would be a collection for each 2 MiB of output.
// The ballast counts as live heap, and so allows as much more garbage.
func (j *Job) tuneHeap(e *api.StreamEvent) {
	const ballastBytes = 16 << 20

	j.outputBytes += int64(len(e.DataBase64))
	if j.ballast == nil && j.outputBytes > ballastBytes {
		j.ballast = make([]byte, ballastBytes)
	}
}

// countGap increments Gaps when a task ends, if part of its last attempt's output is missing.
func (j *Job) countGap(e *api.StreamEvent) {
	switch {
	case e.CutBytes > 0:
		j.hasGap[e.Task] = true
	case e.Type == api.StreamAgain:
		delete(j.hasGap, e.Task)
	case e.Result != nil && j.hasGap[e.Task]:
		delete(j.hasGap, e.Task)
		j.Gaps++
	}
}

// GapError returns an error if the output of any task was incomplete.
func (j *Job) GapError() error {
	if j.Gaps == 0 {
		return nil
	}
	return fmt.Errorf("the output of %d %s is incomplete, because the agent didn't keep all of it; "+
		"hint: check the agent's -retain-bytes and free disk space, then run the job again",
		j.Gaps, phrase.Plural(j.Gaps, "task", "tasks"))
}

func (j *Job) flush() error {
	j.Mu.Lock()
	defer j.Mu.Unlock()

	if err := j.Out.Flush(); err != nil || j.Flushed == nil {
		return err
	}
	return j.Flushed()
}

// cancelAndWait cancels the job, and waits until its programs have stopped, at most pipeGrace.
func (j *Job) cancelAndWait(events <-chan api.StreamEvent) {
	ctx, cancel := context.WithTimeout(context.Background(), pipeGrace)
	defer cancel()

	if err := j.Cancel(ctx); err != nil {
		return
	}
	for {
		select {
		case e, isOpen := <-events:
			if !isOpen || e.Progress.Is(tasks.ProgressChanges) {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}
