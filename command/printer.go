package command

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// printer prints the events of a run. It is used by one goroutine.
type printer interface {
	// event prints an event. The label is the name of the task's worker, safe to print.
	event(label string, e *api.StreamEvent)
	// end is called after the last event.
	end()
}

// newPrinter returns the printer for the options of submit. several reports whether the target
// can be several workers.
func newPrinter(o *submitOptions, several, color bool, s *streams) printer {
	lines := &linePrinter{s: s, prefix: !o.noPrefix, color: color, tasks: map[int]*partials{}}
	switch {
	case o.json || o.jsonStream:
		return &jsonPrinter{json.NewEncoder(s.out), o.jsonStream}
	case !several:
		return &rawPrinter{s}
	case o.fold:
		return newWholePrinter(newFoldPrinter(s, !o.noPrefix), false)
	case o.options.Retry > 0:
		return newWholePrinter(lines, false)
	}
	return lines
}

// returnedValue returns the result of a function as a line; nil for tasks of other kinds.
func returnedValue(t *api.TaskStatus) []byte {
	if t.State != tasks.StateDone || t.Kind != tasks.JS && t.Kind != tasks.Function {
		return nil
	}
	if len(t.Result) == 0 {
		return []byte("null\n")
	}
	return append(slices.Clip(t.Result), '\n')
}

// rawPrinter prints the output of one task unchanged.
type rawPrinter struct{ s *streams }

func (p *rawPrinter) event(_ string, e *api.StreamEvent) {
	switch e.Type {
	case api.StreamOutput:
		p.s.writerOf(e.Stream).Write(e.DataBase64)
	case api.StreamResult:
		p.s.writerOf(stdout).Write(returnedValue(e.Result))
	}
}

func (p *rawPrinter) end() {}

// jsonPrinter prints a line of JSON for each task or, with events, for each event.
type jsonPrinter struct {
	enc    *json.Encoder
	events bool
}

func (p *jsonPrinter) event(_ string, e *api.StreamEvent) {
	// A write error shows when the stream is flushed.
	switch {
	case e.Type == api.StreamResult && !p.events:
		p.enc.Encode(withoutFiles(e.Result))
	case e.Type == api.StreamResult:
		c := *e
		c.Result = withoutFiles(e.Result)
		p.enc.Encode(&c)
	case p.events:
		p.enc.Encode(e)
	}
}

func (p *jsonPrinter) end() {}

// withoutFiles returns the task without the contents of its files, which are written to -out-dir.
func withoutFiles(t *api.TaskStatus) *api.TaskStatus {
	c := *t
	c.Outputs = slices.Clone(t.Outputs)
	for i := range c.Outputs {
		c.Outputs[i].ContentBase64 = nil
	}
	return &c
}

// maxLineBytes is the longest line that is kept whole. A longer line is broken into several.
const maxLineBytes = 1 << 20

// linePrinter prints the output of several tasks in whole lines. With prefix, the name of the worker
// precedes each line.
type linePrinter struct {
	s      *streams
	prefix bool
	color  bool
	tasks  map[int]*partials // by index; tasks that have not ended
}

// partials are the unfinished last lines of a task.
type partials struct {
	label string
	rest  [2][]byte // by streamIndex
}

func (p *linePrinter) event(label string, e *api.StreamEvent) {
	switch e.Type {
	case api.StreamOutput:
		p.printOutput(label, e.Index, e.Stream, e.DataBase64)
	case api.StreamAgain:
		delete(p.tasks, e.Index) // an unfinished line of a failed attempt
	case api.StreamResult:
		if t := p.tasks[e.Index]; t != nil {
			p.printPartials(e.Index, t)
		}
		if v := returnedValue(e.Result); v != nil {
			p.printLine(label, e.Index, stdout, v)
		}
	}
}

// end prints the unfinished lines of tasks that have not ended.
func (p *linePrinter) end() {
	for _, i := range slices.Sorted(maps.Keys(p.tasks)) {
		p.printPartials(i, p.tasks[i])
	}
}

// printPartials prints the unfinished last lines of a task.
func (p *linePrinter) printPartials(index int, t *partials) {
	p.printLine(t.label, index, stdout, t.rest[0])
	p.printLine(t.label, index, stderr, t.rest[1])
	delete(p.tasks, index)
}

func (p *linePrinter) printOutput(label string, index int, stream string, data []byte) {
	t := entry(p.tasks, index)
	t.label = label
	rest := &t.rest[streamIndex(stream)]
	for len(data) > 0 {
		n := bytes.IndexByte(data, '\n') + 1
		if n == 0 {
			n = min(len(data), maxLineBytes-len(*rest))
		}
		*rest = append(*rest, data[:n]...)
		if data[n-1] != '\n' && len(*rest) < maxLineBytes {
			return
		}
		p.printLine(label, index, stream, *rest)
		*rest, data = (*rest)[:0], data[n:]
	}
}

// printLine prints a line, and ends it if it has no line end. It prints nothing if the line is empty.
func (p *linePrinter) printLine(label string, index int, stream string, line []byte) {
	if len(line) == 0 {
		return
	}
	w, name := p.s.writerOf(stream), p.name(label, index, stream)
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
func (p *linePrinter) name(label string, index int, stream string) string {
	switch {
	case !p.prefix:
		return ""
	case p.color && stream == stdout:
		return fmt.Sprintf("\x1b[%dm%s:\x1b[0m ", 31+index%6, label)
	}
	return label + ": "
}

// lineStarts matches where a terminal begins to write a line.
var lineStarts = text.MustCompile(`(^|\r)([^\r\n])`)

// prefixLine returns a line with a name before it and after each of its carriage returns, because a
// terminal overwrites the beginning of the line there.
func prefixLine(name, line string) string {
	if strings.Trim(line, "\r\n") == "" {
		return name + line
	}
	return lineStarts.ReplaceAllString(line, "${1}"+strings.ReplaceAll(name, "$", "$$")+"${2}")
}

// wholePrinter holds the output of a task back until the task ends, and then gives the output
// of the last attempt to the inner printer. With keep, tasks are printed in the order of their
// indexes, which begin at 0 and have no gaps.
type wholePrinter struct {
	inner printer
	keep  bool
	tasks map[int]*wholeTask // not printed yet
	next  int                // with keep: the index that is printed next
}

// wholeTask is a task that is not printed yet.
type wholeTask struct {
	spool  spool
	label  string
	result *api.StreamEvent // nil: the task has not ended
}

func newWholePrinter(inner printer, keep bool) *wholePrinter {
	return &wholePrinter{inner: inner, keep: keep, tasks: map[int]*wholeTask{}}
}

func (p *wholePrinter) event(label string, e *api.StreamEvent) {
	t := entry(p.tasks, e.Index)
	switch e.Type {
	case api.StreamOutput:
		t.spool.add(e.Stream, e.DataBase64)
	case api.StreamAgain:
		t.spool.close()
	case api.StreamResult:
		t.label, t.result = label, e
		if !p.keep {
			p.print(e.Index, t)
			return
		}
		for t := p.tasks[p.next]; t != nil && t.result != nil; t = p.tasks[p.next] {
			p.print(p.next, t)
			p.next++
		}
	}
}

// print gives a task that has ended to the inner printer.
func (p *wholePrinter) print(index int, t *wholeTask) {
	e := *t.result
	e.Type = api.StreamOutput
	t.spool.replay(func(stream string, data []byte) {
		e.Stream, e.DataBase64 = stream, data
		p.inner.event(t.label, &e)
	})
	p.inner.event(t.label, t.result)
	t.spool.close()
	delete(p.tasks, index)
}

// end prints the ended tasks that were waiting for an earlier task.
func (p *wholePrinter) end() {
	for _, index := range slices.Sorted(maps.Keys(p.tasks)) {
		if t := p.tasks[index]; t.result != nil {
			p.print(index, t)
		} else {
			t.spool.close()
		}
	}
	p.inner.end()
}

// foldPrinter prints equal outputs once, after the names of the workers that wrote them.
// It compares standard output and standard error separately, and prints at the end. All
// events of a task must come before those of the next one, so it is the inner printer of a
// wholePrinter.
type foldPrinter struct {
	lines  *linePrinter
	names  bool
	task   map[string]*foldedOutput // output of the current task, by stream
	groups map[string]*foldedOutput // by stream and checksum
}

// foldedOutput is what a task wrote to one stream, and the workers that wrote the same.
type foldedOutput struct {
	stream string
	names  []string
	spool  spool
	sum    hash.Hash
}

func newFoldPrinter(s *streams, names bool) *foldPrinter {
	return &foldPrinter{lines: &linePrinter{s: s, tasks: map[int]*partials{}}, names: names, task: map[string]*foldedOutput{}, groups: map[string]*foldedOutput{}}
}

func (p *foldPrinter) event(label string, e *api.StreamEvent) {
	switch e.Type {
	case api.StreamOutput:
		p.add(e.Stream, e.DataBase64)
	case api.StreamResult:
		if v := returnedValue(e.Result); v != nil {
			p.add(stdout, v)
		}
		for stream, o := range p.task {
			key := stream + string(o.sum.Sum(nil))
			if first := p.groups[key]; first != nil {
				o.spool.close()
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
	o.spool.add(stream, data)
}

func (p *foldPrinter) end() {
	groups := slices.Collect(maps.Values(p.groups))
	for _, g := range groups {
		slices.Sort(g.names)
	}
	slices.SortFunc(groups, func(a, b *foldedOutput) int { // standard output first
		return cmp.Or(strings.Compare(b.stream, a.stream), slices.Compare(a.names, b.names))
	})
	for _, g := range groups {
		if p.names {
			p.lines.printLine("", 0, g.stream, []byte(strings.Join(g.names, ",")+":\n"))
		}
		g.spool.replay(func(stream string, data []byte) { p.lines.printOutput("", 0, stream, data) })
		p.lines.end()
		g.spool.close()
	}
}

// maxSpoolBytes is how much of a spool stays in memory.
const maxSpoolBytes = 256 << 10

// spool stores records in order: the output of a task, or the values of a source. The last records are in memory, earlier
// ones in a temporary file. If no file can be written, all stay in memory. The zero spool is empty.
type spool struct {
	count int      // of the records
	mem   []byte   // records: twice the length, plus 1 for standard error, and the bytes
	file  *os.File // nil: all are in memory
	size  int64    // of the records in the file
	full  bool     // no file could be made or written
}

// add appends output to stdout or stderr.
func (s *spool) add(stream string, data []byte) {
	s.count++
	s.mem = binary.AppendUvarint(s.mem, uint64(2*len(data)+streamIndex(stream)))
	s.mem = append(s.mem, data...)
	if len(s.mem) > maxSpoolBytes && !s.full {
		s.full = s.spill() != nil
	}
}

// spill moves the records from memory to the file.
func (s *spool) spill() error {
	if s.file == nil {
		f, err := os.CreateTemp("", "scagent-spool-")
		if err != nil {
			return err
		}
		s.file = f
		os.Remove(f.Name()) // Windows removes it in close only
	}
	if _, err := s.file.WriteAt(s.mem, s.size); err != nil {
		return err
	}
	s.size += int64(len(s.mem))
	s.mem = s.mem[:0]
	return nil
}

// replay calls f with every record, in order.
func (s *spool) replay(f func(stream string, data []byte)) {
	r := s.reader()
	for stream, data, err := nextRecord(r); err == nil; stream, data, err = nextRecord(r) {
		f(stream, data)
	}
}

// reader returns the records for nextRecord. No record may be added before it has reached its end.
func (s *spool) reader() *bufio.Reader {
	return bufio.NewReader(io.MultiReader(io.NewSectionReader(s.file, 0, s.size), bytes.NewReader(s.mem)))
}

// nextRecord reads a record of a spool. The error is io.EOF after the last.
func nextRecord(r *bufio.Reader) (stream string, data []byte, err error) {
	head, headErr := binary.ReadUvarint(r)
	data = make([]byte, head/2)
	_, err = io.ReadFull(r, data)
	return streamNames[head%2], data, cmp.Or(headErr, err)
}

// close removes all records.
func (s *spool) close() {
	if s.file != nil {
		s.file.Close()
		os.Remove(s.file.Name())
	}
	*s = spool{}
}
