package follow

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash"
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Printer prints the events of a run. It is used by one goroutine.
type Printer interface {
	// Event prints an event. The label identifies the task, usually by the name of its worker, and
	// is safe to print.
	Event(label string, e *api.StreamEvent)
	// End is called after the last event.
	End()
}

// Format selects a printer.
type Format struct {
	JSON       bool // print each result as JSON
	JSONStream bool // print each event as JSON
	Several    bool // the target can be several workers
	Fold       bool // print equal outputs once
	Retries    bool // failed tasks are retried, as with -retry
	NoPrefix   bool // lines do not begin with the label of their task
	Color      bool
	Group      bool // print a task's output when it ends, and only its final attempt's
	Continues  bool // a new attempt continues from a checkpoint, so its output is expected to differ

	// IsExact says that a program may rely on standard output having nothing of a lost attempt. If
	// such output differs from the next attempt's and can't be taken back, Streams.MixedOutput reports that.
	IsExact bool
	isRaw   bool // the output is printed unchanged

	// Advice is appended to the warning that a new attempt's output differs from the previous
	// attempt's. It may be empty.
	Advice string
}

// buffersOutput reports whether the output of a task is printed only at its end.
func (f *Format) buffersOutput() bool {
	needsWholeTasks := f.Fold || f.Retries
	return f.Group || f.Several && needsWholeTasks
}

// NewPrinter returns the printer for a format. The printer also tells the user when a task
// restarts.
func NewPrinter(f Format, s *Streams) Printer {
	if f.JSON || f.JSONStream {
		return againNotes{Printer: NewJSONPrinter(s, f.JSONStream), s: s, buffers: !f.JSONStream, newest: newestAttempts{}}
	}

	var p Printer
	switch {
	case !f.Several:
		p = NewRawPrinter(s)
		f.isRaw = true
	case f.Fold:
		p = newFoldPrinter(s, !f.NoPrefix)
	default:
		p = NewLinePrinter(s, !f.NoPrefix, f.Color)
	}

	if f.buffersOutput() {
		return againNotes{Printer: NewWholePrinter(p, false), s: s, buffers: true, newest: newestAttempts{}}
	}
	return NewRepeatFilter(p, s, f)
}

// NewRawPrinter returns a printer that passes the output of tasks on unchanged.
func NewRawPrinter(s *Streams) Printer { return &rawPrinter{s: s} }

// NewJSONPrinter returns a printer of results as JSON. With allEvents it prints the other events too.
func NewJSONPrinter(s *Streams, allEvents bool) Printer {
	return &jsonPrinter{s, json.NewEncoder(s.Out), allEvents}
}

// NewLinePrinter returns a printer of whole lines. With prefix, a line begins with the label of its task.
func NewLinePrinter(s *Streams, prefix, color bool) *LinePrinter {
	return &LinePrinter{s: s, prefix: prefix, color: color, tasks: map[int]*partials{}}
}

// returnedValue returns the value that a function task returned, followed by a newline. It returns
// nil for other kinds of task, for a task that didn't succeed, and for the encoded result of a call
// made with the Python package.
func returnedValue(t *api.TaskStatus) []byte {
	if t.State != tasks.StateDone || !t.Kind.ReturnsValue() || opaque.IsAnswer(t.Kind, t.Result) {
		return nil
	}
	if len(t.Result) == 0 {
		return []byte("null\n")
	}
	return append(slices.Clip(t.Result), '\n')
}

// valueLine makes sure that the return value of a Python or Node.js task starts on a new line, even
// if the task's output doesn't end with a newline.
type valueLine struct{ unfinished bool }

// see records whether the task's standard output so far ends in the middle of a line.
func (l *valueLine) see(e *api.StreamEvent) {
	if n := len(e.DataBase64); n > 0 && e.Stream == Stdout {
		l.unfinished = e.DataBase64[n-1] != '\n'
	}
}

// end returns the task's return value as a line, preceded by a newline if one is needed. It resets
// l for the next task.
func (l *valueLine) end(t *api.TaskStatus) []byte {
	needsBreak := l.unfinished && t.Kind.HasCallee()
	l.unfinished = false

	if needsBreak {
		return append([]byte{'\n'}, returnedValue(t)...)
	}
	return returnedValue(t)
}

// rawPrinter prints the output of one task unchanged.
type rawPrinter struct {
	s     *Streams
	value valueLine
}

func (p *rawPrinter) Event(label string, e *api.StreamEvent) {
	switch e.Type {
	case api.StreamOutput:
		p.value.see(e)
		p.s.WriterOf(e.Stream).Write(e.DataBase64)
		p.s.noteCut(label, e)
	case api.StreamResult:
		p.s.WriterOf(Stdout).Write(p.value.end(e.Result))
	}
}

func (p *rawPrinter) End() {}

// jsonPrinter prints a line of JSON for each task or, with events, for each event.
type jsonPrinter struct {
	s      *Streams
	enc    *json.Encoder
	events bool
}

func (p *jsonPrinter) Event(label string, e *api.StreamEvent) {
	// Write errors are reported when the stream is flushed.
	switch {
	case e.Type == api.StreamResult && !p.events:
		p.enc.Encode(WithoutFiles(e.Result))
	case e.Type == api.StreamResult:
		c := *e
		c.Result = WithoutFiles(e.Result)
		p.enc.Encode(&c)
	case p.events:
		p.enc.Encode(e)
		p.s.noteCut(label, e)
	}
}

func (p *jsonPrinter) End() {}

// WithoutFiles returns a copy of t for printing as JSON. It omits the contents of the output files,
// which are written to -out-dir instead. It also omits Cause.MissedPaths: nearly every -image mine
// task has some, and a warning reports the ones that matter.
func WithoutFiles(t *api.TaskStatus) *api.TaskStatus {
	c := *t
	c.Outputs = slices.Clone(t.Outputs)
	for i := range c.Outputs {
		c.Outputs[i].ContentBase64 = nil
	}

	if cause := t.Cause.OrZero(); cause.MissedPaths != "" {
		cause.MissedPaths = ""
		c.Cause = nilIfZero(cause)
	}
	return &c
}

// MaxLineBytes is the longest line that is kept whole. A longer line is broken into several.
const MaxLineBytes = 1 << 20

// LinePrinter prints the output of several tasks in whole lines. With prefix, the task's label
// precedes each line.
type LinePrinter struct {
	s      *Streams
	prefix bool
	color  bool
	tasks  map[int]*partials // by index; tasks that have not ended
	tags   Tags              // if set, they replace the labels
}

// Tags holds the input of each task of a map job, by the index of the task's events, for -tag.
type Tags map[int]string

var tagEscaper = strings.NewReplacer("\n", `\n`, "\t", " ")

// Add records the input of a task. It does nothing if t is nil. The tag must stay one field of
// one line, so a newline is escaped, and the tabs between several values become spaces.
func (t Tags) Add(index int, input string) {
	if t != nil {
		t[index] = tagEscaper.Replace(input)
	}
}

// Only returns a copy of t that has the tag of one task, or nil if t is nil.
func (t Tags) Only(index int) Tags {
	if t == nil {
		return nil
	}
	return Tags{index: t[index]}
}

// NewListPrinter returns the printer for the output of a map job. With tags, each line begins with
// its task's input and a tab, and the printer deletes a task's tag after its result. isLive means
// that the events of several tasks are interleaved.
func NewListPrinter(s *Streams, tags Tags, isLive bool) Printer {
	if tags == nil && !isLive {
		return NewRawPrinter(s)
	}

	p := NewLinePrinter(s, tags != nil, false)
	p.tags = tags
	return p
}

// partials are the unfinished last lines of a task.
type partials struct {
	label string
	rest  [2][]byte // by StreamIndex
}

func (p *LinePrinter) Event(label string, e *api.StreamEvent) {
	switch e.Type {
	case api.StreamOutput:
		p.printOutput(label, e.Index, e.Stream, e.DataBase64)
		p.s.noteCut(label, e)
	case api.StreamAgain:
		p.dropPartials(e.Index, e.Stream)
	case api.StreamResult:
		if t := p.tasks[e.Index]; t != nil {
			p.printPartials(e.Index, t)
		}
		if v := returnedValue(e.Result); v != nil {
			p.PrintLine(label, e.Index, Stdout, v)
		}
		delete(p.tags, e.Index)
	}
}

// End prints the unfinished lines of tasks that have not ended.
func (p *LinePrinter) End() {
	for _, i := range slices.Sorted(maps.Keys(p.tasks)) {
		p.printPartials(i, p.tasks[i])
	}
}

// dropPartials discards the unfinished line that an earlier attempt left in the given stream, or in
// both streams if stream is empty.
func (p *LinePrinter) dropPartials(index int, stream string) {
	if t := p.tasks[index]; t != nil && stream != "" {
		t.rest[StreamIndex(stream)] = nil
		return
	}
	delete(p.tasks, index)
}

// printPartials prints the unfinished last lines of a task.
func (p *LinePrinter) printPartials(index int, t *partials) {
	p.PrintLine(t.label, index, Stdout, t.rest[StreamIndex(Stdout)])
	p.PrintLine(t.label, index, Stderr, t.rest[StreamIndex(Stderr)])
	delete(p.tasks, index)
}

func (p *LinePrinter) printOutput(label string, index int, stream string, data []byte) {
	t := lists.Entry(p.tasks, index)
	t.label = label
	rest := &t.rest[StreamIndex(stream)]

	for len(data) > 0 {
		n := bytes.IndexByte(data, '\n') + 1
		if n == 0 {
			n = min(len(data), MaxLineBytes-len(*rest))
		}
		*rest = append(*rest, data[:n]...)
		if data[n-1] != '\n' && len(*rest) < MaxLineBytes {
			return
		}

		p.PrintLine(label, index, stream, *rest)
		*rest = (*rest)[:0]
		data = data[n:]
	}
}

// PrintLine prints line, adding a newline if it is missing. It prints nothing if line is empty.
func (p *LinePrinter) PrintLine(label string, index int, stream string, line []byte) {
	if len(line) == 0 {
		return
	}

	w := p.s.WriterOf(stream)
	name := p.name(label, index, stream)
	if p.prefix && bytes.IndexByte(line, '\r') >= 0 {
		w.WriteString(prefixLine(name, string(line)))
	} else {
		w.WriteString(name)
		w.Write(line)
	}

	if line[len(line)-1] != '\n' {
		w.WriteByte('\n')
	}
}

// name returns the prefix of a line.
func (p *LinePrinter) name(label string, index int, stream string) string {
	switch {
	case !p.prefix:
		return ""
	case p.tags != nil:
		return p.tags[index] + "\t"
	case p.color && stream == Stdout:
		return fmt.Sprintf("\x1b[%dm%s:\x1b[0m ", 32+index%5, label)
	}
	return label + ": "
}

// lineStarts matches the first character of a line, and the first after each carriage return.
var lineStarts = text.MustCompile(`(^|\r)([^\r\n])`)

// prefixLine returns a line with a name before it and after each of its carriage returns, because a
// terminal overwrites the beginning of the line there.
func prefixLine(name, line string) string {
	if strings.Trim(line, "\r\n") == "" {
		return name + line
	}
	return lineStarts.ReplaceAllString(line, "${1}"+strings.ReplaceAll(name, "$", "$$")+"${2}")
}

// foldPrinter prints equal outputs once, after the names of the workers that wrote them.
// It compares standard output and standard error separately, and prints at the end. All
// events of a task must come before those of the next one, so it is the inner printer of a
// WholePrinter.
type foldPrinter struct {
	value  valueLine
	lines  *LinePrinter
	names  bool
	task   map[string]*foldedOutput // output of the current task, by stream
	groups map[string]*foldedOutput // by stream and checksum
}

// foldedOutput is what a task wrote to one stream, and the workers that wrote the same.
type foldedOutput struct {
	stream string
	names  []string
	spool  Spool
	sum    hash.Hash
}

func newFoldPrinter(s *Streams, names bool) *foldPrinter {
	return &foldPrinter{
		lines:  NewLinePrinter(s, false, false),
		names:  names,
		task:   map[string]*foldedOutput{},
		groups: map[string]*foldedOutput{},
	}
}

func (p *foldPrinter) Event(label string, e *api.StreamEvent) {
	switch e.Type {
	case api.StreamOutput:
		p.value.see(e)
		p.add(e.Stream, e.DataBase64)
		p.lines.s.noteCut(label, e)
	case api.StreamResult:
		if v := p.value.end(e.Result); v != nil {
			p.add(Stdout, v)
		}

		for stream, o := range p.task {
			key := stream + string(o.sum.Sum(nil))
			if first := p.groups[key]; first != nil {
				o.spool.Close()
				o = first
			}
			o.names = append(o.names, label)
			p.groups[key] = o
		}
		clear(p.task)
	}
}

func (p *foldPrinter) add(stream string, data []byte) {
	o := p.task[stream]
	if o == nil {
		o = &foldedOutput{stream: stream, sum: sha256.New()}
		p.task[stream] = o
	}
	o.sum.Write(data)
	o.spool.Add(stream, data)
}

func (p *foldPrinter) End() {
	groups := slices.Collect(maps.Values(p.groups))
	for _, g := range groups {
		slices.Sort(g.names)
	}
	slices.SortFunc(groups, func(a, b *foldedOutput) int { // standard output first
		return cmp.Or(strings.Compare(b.stream, a.stream), slices.Compare(a.names, b.names))
	})

	for _, g := range groups {
		if p.names {
			p.lines.PrintLine("", 0, g.stream, []byte(strings.Join(g.names, ",")+":\n"))
		}
		g.spool.replay(func(stream string, data []byte) { p.lines.printOutput("", 0, stream, data) })
		p.lines.End()
		g.spool.Close()
	}
}
