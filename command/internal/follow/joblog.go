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

// Joblog is a printer that adds a row to a joblog for each task that it has printed. The file gets a row only when the output
// is written, so that -resume skips no task whose output is missing.
type Joblog struct {
	Printer
	File io.Writer

	rows     map[int]JoblogRow // by index
	received map[int]int64     // likewise: bytes of output
	lines    bytes.Buffer

	syncer *rowSyncer // nil without SyncResults
}

// JoblogRow has the columns that a result lacks.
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

// Expect is called for a task whose files are here, before its result is printed. Other tasks get no row.
func (l *Joblog) Expect(index int, row JoblogRow) { l.rows[index] = row }

// WriteString adds whole lines.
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

// Line returns the line of a task that ended. received is how many bytes the task wrote.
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

// Flush writes the rows so far, or queues them after SyncResults. It is for Job.Flushed.
func (l *Joblog) Flush() error {
	if l.syncer == nil || l.lines.Len() == 0 {
		_, err := l.lines.WriteTo(l.File)
		return cmdutil.WriteError("-joblog: ", err)
	}

	err := l.syncer.add(l.lines.Bytes())
	l.lines.Reset()
	return cmdutil.WriteError("-joblog: ", err)
}

// Wait returns when the file has all flushed rows.
func (l *Joblog) Wait() error {
	if l.syncer == nil {
		return nil
	}
	return cmdutil.WriteError("-joblog: ", l.syncer.wait())
}
