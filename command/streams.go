package command

import (
	"bufio"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

const (
	stdout = "stdout"
	stderr = "stderr"
)

// streamIndex returns 1 for standard error, and otherwise 0.
func streamIndex(stream string) int { return max(0, slices.Index(streamNames, stream)) }

var streamNames = []string{stdout, stderr}

// streams are standard output and standard error, both buffered. Text comes out in the order
// in which it was written, also if it alternates between the two.
type streams struct {
	out, err *bufio.Writer
	last     *bufio.Writer // the one that was written to last
	// open reports whether the last line on the terminal has no line end yet.
	open bool
	// quiet makes note write nothing.
	quiet bool
	// killed reports whether a remark about killed processes was written.
	killed bool
}

func newStreams(e *Env) *streams {
	s := &streams{quiet: e.quiet}
	s.out = bufio.NewWriterSize(&shown{e.Stdout, &s.open, e.Terminal}, 64<<10)
	s.err = bufio.NewWriterSize(&shown{e.Stderr, &s.open, e.ErrTerminal}, 16<<10)
	s.last = s.out
	return s
}

// shown records whether the last line on a terminal has ended.
type shown struct {
	w        io.Writer
	open     *bool
	terminal bool
}

func (s *shown) Write(b []byte) (int, error) {
	if s.terminal && len(b) > 0 {
		*s.open = b[len(b)-1] != '\n'
	}
	return s.w.Write(b)
}

// writerOf returns the writer of a task's stream. Write errors show in flush.
func (s *streams) writerOf(stream string) *bufio.Writer {
	w := s.out
	if stream == stderr {
		w = s.err
	}
	if w != s.last {
		s.last.Flush() // the writer keeps its error, and flush returns it
		s.last = w
	}
	return w
}

// flush writes the buffered text. It returns the error of standard output only: an error of
// standard error cannot be reported.
func (s *streams) flush() error {
	s.err.Flush()
	return writeError("write standard output: ", s.out.Flush())
}

// say writes a message to standard error, in its place among the output of tasks.
func (s *streams) say(format string, a ...any) {
	fmt.Fprintf(s.writerOf(stderr), "scagent: "+format+"\n", a...)
}

// note is say, but writes nothing with -q.
func (s *streams) note(format string, a ...any) {
	if !s.quiet {
		s.say(format, a...)
	}
}

// remark writes the remark about a task that is done, if there is one. Only the first about killed
// processes is written: all tasks of a run usually have the same.
func (s *streams) remark(label, text string) {
	killed := strings.HasPrefix(text, tasks.KilledText)
	if text == "" || killed && s.killed {
		return
	}
	s.killed = s.killed || killed
	s.note("%s: %s", label, clean(text))
}

// noteAgain reports a new attempt at a task whose earlier output was printed.
func (s *streams) noteAgain(label string, attempt uint32) {
	s.note("%s: starts again, attempt %d; what it printed before is void", label, attempt)
}

// labels has the names under which the workers of a run are printed. If two of them have the same name,
// the second one is printed with its id.
type labels struct {
	tasks []api.SubmittedTask
	owner map[string]string // by name: the id of the first worker with that name
}

func newLabels(s *api.Submitted) *labels {
	return &labels{tasks: s.Tasks, owner: map[string]string{}}
}

// forEvent returns the label for the task of an event, safe to print.
func (l *labels) forEvent(e *api.StreamEvent) string { return clean(l.unescaped(e)) }

func (l *labels) unescaped(e *api.StreamEvent) string {
	name, id := e.Worker, e.WorkerID
	if e.Result != nil && name == "" {
		name, id = e.Result.Worker, e.Result.WorkerID
	}
	if name == "" && e.Index >= 0 && e.Index < len(l.tasks) {
		name = l.tasks[e.Index].Worker
	}
	if name == "" {
		return fmt.Sprintf("task %d", e.Index+1)
	}
	return l.forNode(name, id)
}

// forNode returns the label of a node. The id may be empty if it is not known.
func (l *labels) forNode(name, id string) string {
	if id == "" {
		return name
	}
	if owner, ok := l.owner[name]; !ok {
		l.owner[name] = id
	} else if owner != id {
		return name + "-" + shortID(id)
	}
	return name
}

// directory returns the name of a directory for the files of the task. It is always one element of a path,
// because the worker chooses its own name.
func (l *labels) directory(e *api.StreamEvent) string {
	name := l.unescaped(e)
	if name == ".." || strings.ContainsAny(name, `/\`) || !filepath.IsLocal(name) || tasks.CheckName(name) != nil {
		return "worker-" + shortID(e.WorkerID)
	}
	return name
}

// shortID returns the beginning of a node's id, safe to print.
func shortID(id string) string { return clean(id[:min(8, len(id))]) }
