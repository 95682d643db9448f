package mapcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/inplace"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks"
)

// -resume doesn't repeat a task whose changes were applied to the project. With -k, though, that
// task's output may still have been waiting for its turn when map stopped. So the output is saved
// to disk before the changes are applied, and removed once it has been printed. The next run prints
// whatever is left.

// savedOutput wraps a printer, and inserts the output that earlier runs saved but never printed, in
// input order.
type savedOutput struct {
	follow.Printer
	out *follow.Streams
	dir string

	earlier []int       // the numbers of the inputs whose changes earlier runs applied, sorted
	waiting map[int]int // the numbers of this run's finished but unprinted inputs, by event index
	printed []int       // inputs whose output may not be flushed yet
	err     error       // the error from reading saved output
}

// insertSavedOutput wraps the printer of ended tasks, if the run has a project and a joblog.
func (m *mapper) insertSavedOutput() {
	if m.log.project == nil {
		return
	}

	m.saved = &savedOutput{
		Printer: m.log.out.Printer,
		out:     m.Out,
		dir:     inplace.UnprintedDir(m.log.project),
		earlier: m.log.everDelivered,
		waiting: map[int]int{},
	}
	m.log.out.Printer = m.saved
}

// saveOutput saves a finished task's buffered output to disk, if the task has changes for the
// project. Call it before those changes are written.
func (m *mapper) saveOutput(job *openJob, result *api.StreamEvent) error {
	s := m.saved
	if s == nil {
		return nil
	}
	s.waiting[result.Index] = job.Seq
	s.remove(job.Seq)

	whole, isBuffered := m.printer.(*follow.WholePrinter)
	hasChanges := result.Result.State == tasks.StateDone && len(result.Result.Outputs) > 0
	if !isBuffered || !hasChanges {
		return nil
	}

	saved := follow.NewStreams(&cmdutil.Env{Stdout: s.fileOf(job.Seq, "stdout"), Stderr: s.fileOf(job.Seq, "stderr"), Quiet: m.Env.Quiet})
	whole.Preview(newTaskPrinter(m.o, saved, m.tags.Only(result.Index)), job.worker, result)
	return saved.Flush()
}

func (s *savedOutput) Event(label string, e *api.StreamEvent) {
	seq, hasEnded := s.waiting[e.Index]
	s.printBefore(seq)
	s.Printer.Event(label, e)

	if hasEnded && e.Type == api.StreamResult {
		delete(s.waiting, e.Index)
		s.printed = append(s.printed, seq)
	}
}

func (s *savedOutput) printBefore(seq int) {
	for len(s.earlier) > 0 && s.earlier[0] < seq && s.err == nil {
		next := s.earlier[0]
		s.err = cmp.Or(s.fileOf(next, "stdout").copyTo(s.out.Out), s.fileOf(next, "stderr").copyTo(s.out.Err))

		if s.err == nil {
			s.printed = append(s.printed, next)
			s.earlier = s.earlier[1:]
		}
	}
}

// printRest prints the saved output of any inputs that come after this run's last task. s may be
// nil.
func (s *savedOutput) printRest() error {
	if s == nil {
		return nil
	}

	s.printBefore(math.MaxInt)
	if err := s.out.Flush(); err != nil {
		return err
	}
	return s.removePrinted()
}

// removePrinted deletes the saved output that has been printed. Call it after the streams are
// flushed. s may be nil.
func (s *savedOutput) removePrinted() error {
	if s == nil {
		return nil
	}

	for _, seq := range s.printed {
		s.remove(seq)
	}
	s.printed = nil
	return s.err
}

func (s *savedOutput) remove(seq int) {
	os.Remove(string(s.fileOf(seq, "stdout")))
	os.Remove(string(s.fileOf(seq, "stderr")))
}

func (s *savedOutput) fileOf(seq int, stream string) savedStream {
	return savedStream(filepath.Join(s.dir, fmt.Sprintf("%d.%s", seq, stream)))
}

// savedStream is an io.Writer that appends to the file at this path. The file is created by the
// first write.
type savedStream string

func (s savedStream) Write(b []byte) (int, error) {
	if err := os.MkdirAll(filepath.Dir(string(s)), 0o700); err != nil {
		return 0, err
	}

	f, err := os.OpenFile(string(s), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return 0, err
	}
	n, err := f.Write(b)
	return n, cmp.Or(err, f.Close())
}

func (s savedStream) copyTo(w io.Writer) error {
	f, err := os.Open(string(s))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()

	_, err = io.Copy(w, f)
	return err
}
