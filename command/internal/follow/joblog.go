package follow

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// JoblogHead is the first line of a joblog, with the columns of GNU parallel.
const JoblogHead = "Seq\tHost\tStarttime\tJobRuntime\tSend\tReceive\tExitval\tSignal\tCommand\n"

// Joblog wraps a Printer, and adds a row to the -joblog file for each printed task that was
// registered with Expect. A row is written only after the task's output, so that -resume never skips
// a task whose output is missing.
type Joblog struct {
	Printer
	File io.Writer

	rows     map[int]JoblogRow // by task index
	received map[int]int64     // bytes of output received, by task index
	lines    bytes.Buffer

	syncer *rowSyncer // nil without SyncResults
}

// JoblogRow holds the joblog columns that can't be derived from a task's result.
type JoblogRow struct {
	Seq     int
	Command string
}

// NewJoblog returns a Joblog that writes to w. The caller sets its Printer.
func NewJoblog(w io.Writer) *Joblog {
	return &Joblog{File: w, rows: map[int]JoblogRow{}, received: map[int]int64{}}
}

// SyncResults delays each row until the output and the files of its task are on the disk. The caller must call Wait at the
// end. It does nothing unless the joblog is a regular file.
func (l *Joblog) SyncResults(stdout io.Writer, files Results) {
	if regularFile(l.File) == nil {
		return
	}

	l.syncer = &rowSyncer{file: l.File, stdout: regularFile(stdout), results: files}
}

// Expect registers the row for a task. Call it after the task's files are downloaded, and before
// its result is printed. A task without this call gets no row.
func (l *Joblog) Expect(index int, row JoblogRow) { l.rows[index] = row }

// WriteString queues complete lines for the joblog. Flush writes them.
func (l *Joblog) WriteString(lines string) { l.lines.WriteString(lines) }

func (l *Joblog) Event(label string, e *api.StreamEvent) {
	l.Printer.Event(label, e)

	switch e.Type {
	case api.StreamOutput:
		l.received[e.Index] += e.CutBytes + int64(len(e.DataBase64))
	case api.StreamAgain:
		delete(l.received, e.Index)
	case api.StreamResult:
		if row, isExpected := l.rows[e.Index]; isExpected {
			l.lines.WriteString(row.Line(e.Result, cmp.Or(l.received[e.Index], keptBytes(e))))
		}
		delete(l.rows, e.Index)
		delete(l.received, e.Index)
	}
}

// keptBytes returns the size of the output that came inside a result.
func keptBytes(e *api.StreamEvent) (n int64) {
	for _, o := range jobstream.KeptOutput(e) {
		n += o.CutBytes + int64(len(o.DataBase64))
	}
	return n
}

// Line formats the joblog row for a finished task. received is how many bytes of output the task
// wrote.
func (row JoblogRow) Line(t *api.TaskStatus, received int64) string {
	start, took := 0.0, 0.0
	if t.StartedAt != nil {
		start = float64(t.StartedAt.UnixMicro()) / 1e6
		if t.FinishedAt != nil {
			took = t.FinishedAt.Sub(t.StartedAt.Time).Seconds()
		}
	}

	exit, signal := outcome.ExitStatus(t), 0
	if t.Reason == tasks.Signalled {
		exit = 0
		signal = outcome.SignalNumber(t.Signal)
	}

	host := strings.ReplaceAll(printable.Text(t.Worker), "\t", " ")
	// As in GNU parallel, a NUL replaces each newline, so that a task has one line.
	return fmt.Sprintf("%d\t%s\t%.3f\t%10.3f\t0\t%d\t%d\t%d\t%s\n", row.Seq, host, start, took, received, exit, signal, strings.ReplaceAll(row.Command, "\n", "\x00"))
}

// Flush writes the pending rows, or hands them to the background writer if SyncResults is in
// effect. It is meant to be used as Job.Flushed.
func (l *Joblog) Flush() error {
	if l.syncer == nil || l.lines.Len() == 0 {
		_, err := l.lines.WriteTo(l.File)
		return cmdutil.WriteError("-joblog: ", err)
	}

	err := l.syncer.add(l.lines.Bytes())
	l.lines.Reset()
	return cmdutil.WriteError("-joblog: ", err)
}

// Wait blocks until all flushed rows have been written to the file.
func (l *Joblog) Wait() error {
	if l.syncer == nil {
		return nil
	}
	return cmdutil.WriteError("-joblog: ", l.syncer.wait())
}
