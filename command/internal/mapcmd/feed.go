package mapcmd

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/outputs"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// maxWaitingFiles is how many bytes of files may be uploaded for tasks that have not started, apart from those of the
// last inputs. The agent keeps them on its disk.
const maxWaitingFiles = 1 << 30

// feed sends a task for each input, until all inputs were read or no more are needed.
func (m *mapper) feed(ctx context.Context) {
	defer m.batch.Seal()
	defer m.log.noteSkipped()

	found := false // an input
	for in, err := range m.o.table.inputs {
		found = true
		more := false
		if err == nil {
			more, err = m.sendInput(ctx, in)
		}
		if !more {
			isDue := m.whenDue(func() { m.inputErr = err })
			if isDue && err != nil && m.AgentHas(release.Rejoining) {
				m.sendUnsent(in.Index) // the events explain an error
			}
			return
		}
	}

	m.whenNotFull(func() { m.allRead = true })
	m.o.ReportOmitted(m.noteAtOnce, found && m.skipped == 0) // a pattern may be meant for the files of a skipped input

	namesSources := len(m.o.sources) > 1 || len(m.o.sources) == 1 && m.o.sources[0].file != ""
	mayBeEmpty := m.o.noEmpty || m.o.pipe.on
	if !found && !mayBeEmpty && namesSources {
		m.noteAtOnce("there were no inputs; on the command line they come after :::")
	}
}

// whenNotFull calls f with mu held, after it has waited while isFull. It returns false if no more inputs are needed.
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
	if skip, line := m.log.done.skipOrNumber(&in); skip {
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
	})
	if !more {
		return false, nil
	}

	// The stream of events reports why a task could not be added.
	addErr := m.batch.Add(&api.BatchTask{Index: &in.Index, TaskSpec: api.TaskSpec{Task: *t}})
	return addErr == nil, nil
}

// inputTask returns the task of an input. Files that do not travel inside it are uploaded. After a flagError, all other
// inputs have the same error.
func (m *mapper) inputTask(ctx context.Context, job *openJob) (*tasks.Task, error) {
	in := &job.Input
	if m.template.name != "" && !utf8.ValidString(in.Text) {
		return nil, flagError{fmt.Errorf("%q is not UTF-8, as the arguments of functions are", tasks.Shorten(in.Text, 80))}
	}

	m.conversions.check(m.template, in, m.noteAtOnce)

	t := m.template.task(in)
	if err := m.o.each.addCheckpoints(t, in); err != nil {
		return nil, err
	}

	job.places = m.o.each.resultPlaces(in, m.o.OutDir)
	job.sent = m.o.Sent
	if m.o.packsEach() {
		if err := m.packInput(ctx, t, job); err != nil {
			return nil, err
		}
	}
	if len(m.o.each.on) > 0 && m.o.each.on.Fill(in, asIs) == "" {
		return nil, errors.New("-on names no worker for an empty input")
	}

	job.outputs = outputs.Of(t)
	t.JobInputs = m.o.taskJobInputs(in)
	m.o.markOwnJobInputs(t)
	m.describeInput(t, job)
	m.FitToAgent(t) // this command has the places in memory, or the agent rejects -detach
	return t, nil
}

// describeInput sets what lists show of an input, and what fetch and retry need to know.
func (m *mapper) describeInput(t *tasks.Task, job *openJob) {
	in := &job.Input
	t.InputText = tasks.Line(in.Text)

	origin := &tasks.Origin{
		Places:   map[string]string{},
		Names:    m.o.table.names,
		Separate: !m.o.appends(),
		On:       m.o.each.on.Fill(in, asIs),
	}
	if in.Values != nil || t.InputText != in.Text {
		origin.Values = allValues(in)
	}
	if in.Seq != int(in.Index)+1 {
		origin.Seq = in.Seq
	}

	// Files whose names differ between inputs share the output directory.
	hasOutDir := m.o.OutDir != "."
	if hasOutDir && slices.ContainsFunc(m.o.each.results, inputPath.isPattern) {
		origin.Places[""] = m.o.OutDir
	}
	if hasOutDir && len(m.o.each.temp) > 0 {
		origin.Places[transfer.TempPlace] = m.o.OutDir
	}

	ownDir := filepath.Join(m.o.OutDir, strconv.Itoa(in.Seq))
	othersMove := len(m.o.Outputs) > 0
	if othersMove {
		origin.Places[""] = ownDir
	}
	if len(m.o.Temp) > 0 {
		origin.Places[transfer.TempPlace] = ownDir
	}
	if t.Checkpoint != nil {
		origin.Places[tasks.CheckpointPlace] = ownDir
	}
	for _, p := range job.places {
		if othersMove || p.Here != filepath.FromSlash(p.Name) {
			origin.Places[p.Name] = p.Here
		}
	}

	isEmpty := origin.Values == nil && len(origin.Places) == 0 && !origin.Separate && origin.Seq == 0 && origin.On == ""
	if !isEmpty {
		t.Origin = origin
	}
}

// packInput sets the part of a task that differs between inputs, and uploads the files that do not travel
// inside the task.
func (m *mapper) packInput(ctx context.Context, t *tasks.Task, job *openJob) error {
	p := &transfer.Packer{InlineLeft: m.Packer.InlineLeft, Note: m.noteAtOnce}
	err := m.o.each.fillTask(t, &job.Input, m.o, p)
	if err == nil && m.o.pipe.on {
		err = m.packBlock(t, p)
	}
	if err == nil {
		err = m.firstResult(job)
	}
	if err != nil {
		return err
	}

	m.o.ReportOmitted(m.noteAtOnce, false)
	if err := p.SendUploads(ctx, m.Client); err != nil {
		p.DropUploads(m.Client)
		return err
	}
	if !m.o.pipe.on { // its window bounds the files, and grows with the pool
		job.files = p.Size
	}
	job.blobs = p.Uploaded

	job.sent = transfer.SentFrom(m.o.Sent.At, p.Inputs)
	job.sent.Sources = append(job.sent.Sources, m.o.Sent.Sources...)
	m.o.RecordSent(t, job.sent)

	// The directories follow the uploads, because p keeps pointers into t.Inputs.
	return transfer.MarkOwnInputs(t, m.o.AddOutputDirs(t))
}

// firstResult rejects an input whose result would replace the result of an earlier input.
func (m *mapper) firstResult(job *openJob) error {
	for _, p := range job.places {
		hash := maphash.String(m.seed, p.Here)
		if first, twice := m.results[hash]; twice && int(first) != job.Seq {
			return fmt.Errorf("its result %s is also the result of input %d", tasks.Shorten(printable.Text(p.Here), 200), first)
		}
		m.results[hash] = int32(job.Seq)
	}
	return nil
}

// noteAtOnce prints a message about the inputs at once, and not in order with the output of tasks.
func (m *mapper) noteAtOnce(text string) {
	if m.o.Quiet {
		return
	}
	if m.bar != nil {
		io.WriteString(m.Env.Stderr, "\r\x1b[K")
	}
	m.Env.Note("%s", printable.Text(text))
}

// reportUnsent handles an input whose task could not be made, and reports whether more inputs are needed.
func (m *mapper) reportUnsent(in *replacement.Input, err error) (more bool) {
	more = m.whenDue(func() { m.countUnsent(in, err) })
	isWanted := m.o.haltCountsFailures() || m.AgentHas(release.Rejoining)
	if !more || !isWanted {
		return more
	}
	return m.sendUnsent(in.Index) == nil
}

// sendUnsent tells the agent that the job lacks an input.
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
