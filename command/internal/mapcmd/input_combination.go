package mapcmd

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/hints"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// inputTable makes the inputs of tasks. With a single source, an input is one value of it. With several
// sources or with -colsep, an input is a row: one value of each source, split into columns. With -N, an
// input has the values of several rows.
type inputTable struct {
	o      *mapOptions
	note   func(string) // receives messages about the lists
	lists  []*valueList
	groups [][]*valueList // the same lists, grouped by those that :::+ links
	names  []string       // the column names, or nil
	total  int            // the number of tasks, or -1 if unknown
	format *rowFormat     // nil unless inputs are split into columns
	stray  bool           // the message about quotes that are plain text was printed
	ragged bool           // the message about rows longer than the first was printed
	padded bool           // the message about short rows without a header was printed

	blocks  *blockReader       // with -pipe, in place of the lists
	command []replacement.Word // the operands, or the line of -shell

	inspect func(replacement.Input) // gets each input before its task is made; may be nil

	// claimed is set by whichever of inputs and closeUnread runs first, which then closes the
	// lists. They may run in different goroutines.
	claimed atomic.Bool
}

// newTable opens the sources, and reads what must be known before the first task. After an error the caller
// must close the table.
func newTable(o *mapOptions, stdin io.Reader, note func(string)) (*inputTable, error) {
	t := &inputTable{o: o, note: note}
	if o.pipe.on {
		t.blocks = &blockReader{pipeOptions: o.pipe, from: bufio.NewReader(stdin)}
		t.blocks.cells = cutCellWatch{note: func(text string) { t.note(text) }, isTable: o.pipe.header}
		t.total = -1
		return t, nil
	}

	if o.colsep != nil {
		t.format = o.newRowFormat()
	}

	for _, s := range o.sources {
		l, err := o.openSource(&s, stdin, func(text string) { t.note(text) })
		if err != nil {
			return t, err
		}
		if !s.linked {
			t.groups = append(t.groups, nil)
		}
		last := len(t.groups) - 1
		t.groups[last] = append(t.groups[last], l)
		t.lists = append(t.lists, l)
	}

	for i, group := range t.groups {
		for _, l := range group {
			if err := t.readColumns(l, i > 0); err != nil {
				return t, err
			}
		}
	}

	t.warnOfEqualNames()

	t.total = t.countTasks()
	return t, t.checkDetachedSize()
}

// readColumns reads the names or the number of a list's columns, and the whole list if -halt needs its
// size. again reports whether the list is read more than once.
func (t *inputTable) readColumns(l *valueList, again bool) error {
	l.keep = true
	if t.o.colsep != nil {
		first, ok, err := l.next()
		if err != nil {
			return err
		}

		columns := t.splitColumns(l, first)
		l.first = columns
		l.width = len(columns)
		if t.o.header {
			if !ok {
				return fmt.Errorf("%s is empty, but -header expects column names in its first input", l.name)
			}
			t.names = append(t.names, columns...)
			l.kept.Close() // the header isn't an input
			l.size = max(-1, l.size-1)
		}
	}

	if t.o.Halt.Percent > 0 && l.size < 0 {
		if err := t.readWholeList(l); err != nil {
			return err
		}
	}
	l.keep = again
	return nil
}

// countTasks returns how many tasks there will be, or -1.
func (t *inputTable) countTasks() int {
	rows := 1
	for _, group := range t.groups {
		size := math.MaxInt
		for _, l := range group {
			size = min(size, l.size)
		}
		if size < 0 || size > 0 && rows > math.MaxInt/size {
			return -1
		}
		rows *= size
	}

	per := max(1, t.o.perTask)
	return rows/per + min(1, rows%per) // rounds up without an overflow
}

// splitColumns returns the columns of a value of a list.
func (t *inputTable) splitColumns(l *valueList, value string) []string {
	if t.format == nil {
		return []string{value}
	}

	columns, state := t.format.split(value)
	if state != quotesClosed && !t.stray {
		t.stray = true
		t.note(fmt.Sprintf("%s: a cell in %q starts with a quote but doesn't end with one, so its quotes are kept",
			l.name, phrase.Shorten(value, 40)))
	}
	return columns
}

// inputs yields each input in turn. It stops after yielding an error.
func (t *inputTable) inputs(yield func(replacement.Input, error) bool) {
	t.read(func(in replacement.Input, err error) bool {
		if err == nil && t.inspect != nil {
			t.inspect(in)
		}
		return yield(in, err)
	})
}

// read yields the inputs without calling inspect, and closes the lists at the end.
func (t *inputTable) read(yield func(replacement.Input, error) bool) {
	if wasClosed := t.claimed.Swap(true); wasClosed {
		return
	}
	defer t.close()

	if t.blocks != nil {
		t.blocks.inputs(yield)
		return
	}

	var in, full replacement.Input // full is in, with short rows padded with empty cells
	rows, seq := 0, 0
	give := func() bool {
		done := in
		if t.needsEmptyCells(&in, &full) {
			short := in
			done = full
			done.Short = &short
		}
		if t.o.numbered() {
			done.Text = strings.Join(in.Values, "\t")
		}
		if t.o.grouped && t.o.perTask == 0 {
			done.Values = []string{}
			done.Columns = nil
		}
		done.Seq = seq + 1
		done.Index = uint32(seq)
		if t.o.array != nil {
			done.Index = uint32(t.o.array.at(seq))
		}
		in = replacement.Input{}
		full = replacement.Input{}
		rows = 0
		seq = seq + 1
		if !yield(done, nil) {
			return false
		}

		if seq == longListTasks {
			if err := t.checkRestOfList(); err != nil {
				yield(replacement.Input{}, err)
				return false
			}
		}
		return true
	}

	_, err := t.combine(t.groups, make([][]string, 0, len(t.lists)), func(row [][]string) bool {
		t.addRow(&in, row)
		t.addRow(&full, t.withEmptyCells(row))
		rows++
		return rows < t.o.perTask || give()
	})
	if err != nil {
		yield(replacement.Input{}, err)
	} else if rows > 0 {
		give()
	}
}

// addRow appends the columns of a row to an input.
func (t *inputTable) addRow(in *replacement.Input, row [][]string) {
	if !t.o.numbered() {
		in.Text = t.o.speller.Word(row[0][0])
		return
	}
	for i, columns := range row {
		if t.o.speller != nil {
			columns = lists.Map(columns, t.o.speller.Word)
		}
		in.Values = append(in.Values, columns...)
		l := t.lists[i]
		if len(columns) > l.width && !t.ragged {
			t.ragged = true
			t.note(fmt.Sprintf("%s: the row starting with %q has %d columns, more than the first row; note: only {} includes the extra columns",
				l.name, phrase.Shorten(columns[0], 40), len(columns)))
		}

		for c := range l.width {
			in.Columns = append(in.Columns, columns[min(c, len(columns)):min(c+1, len(columns))])
		}
	}
}

// combine yields row extended by each combination of values from groups, with every value split
// into its columns. The last group varies fastest. A yielded row is valid only until the next one.
// more is false if no further rows are wanted or possible.
func (t *inputTable) combine(groups [][]*valueList, row [][]string, yield func([][]string) bool) (more bool, err error) {
	if len(groups) == 0 {
		return yield(row), nil
	}

	for _, l := range groups[0] {
		l.again = l.kept.Reader()
	}
	for begun := false; ; begun = true {
		longer := row
		for _, l := range groups[0] { // the shortest list ends the group
			value, ok, err := l.next()
			isEmpty := err == nil && !ok && !begun
			if isEmpty && len(t.lists) > 1 {
				t.note(l.name + " has no inputs, so there is nothing to combine")
			}
			if !ok {
				return begun && err == nil, err
			}
			longer = append(longer, t.splitColumns(l, value))
		}

		if more, err := t.combine(groups[1:], longer, yield); !more {
			return false, err
		}
	}
}

// closeUnread closes the lists, unless inputs has begun to read them.
func (t *inputTable) closeUnread() {
	if isRead := t.claimed.Swap(true); !isRead {
		t.close()
	}
}

func (t *inputTable) close() {
	for _, l := range t.lists {
		l.close()
	}
}

// shape holds the options that say how the values from the sources are combined into inputs.
type shape struct {
	sources  []source       // at least one
	colsep   *regexp.Regexp // nil unless inputs are split into columns
	header   bool
	noQuotes bool
	grouped  bool // -N was given
	perTask  int  // -N
	standIn  string
	asText   bool
	table    *inputTable // made by openSources

	speller *jobflags.Speller // nil without -project
}

// tabs is the column separator for -header without -colsep. Spaces around these columns aren't
// trimmed.
var tabs = regexp.MustCompile(`\t`)

func (o *shape) define(f *cmdflag.Set) {
	f.Add(cmdflag.FuncValue(o.setColsep), "colsep", "split each input into columns {1} {2} … wherever `REGEXP` matches, and trim spaces around them. If REGEXP is a single character, CSV quoting applies: the quotes are removed, and a quoted cell can contain that character and line breaks")
	f.Bool(&o.header, "header", "treat the first input of each list as column names, which you can use as {NAME} {NAME.} and so on. Without -colsep, columns are separated by tabs. A name in braces that is not a column is left unchanged, with a warning even if you use -q")
	f.Bool(&o.noQuotes, "no-quotes", "treat quotes in the inputs as ordinary characters, so that each line is one row; use this for tables from cut, awk or a database")
	f.Int(&o.perTask, "N", "give each task `COUNT` inputs, available as {1} to {COUNT}. -in {} and -out {}.gz then mean one file per input. With 0, run one task per input, but do not pass the input to the command")
	f.Add(cmdflag.FuncValue(o.setStandIn), "I", "use `STRING` as the placeholder instead of {}, and treat everything in braces as plain text. If STRING is a pair of brackets, as in -I [], you can also use [.] [/] [1] and so on")
}

func (o *shape) setColsep(s string) error {
	re, err := regexp.Compile(s)
	switch {
	case err != nil:
		return fmt.Errorf("expected a regular expression: %w", err)
	case re.MatchString(""):
		return errors.New(`the regular expression matches the empty string; hint: to split at a vertical bar, use '\|'`)
	}
	o.colsep = re
	return nil
}

func (o *shape) setStandIn(s string) error {
	if s == "" {
		return errors.New("expected a placeholder for the input, such as ,, or []")
	}
	o.standIn = s
	return nil
}

// numbered reports whether an input consists of numbered values, which the command can use as {1},
// {2} and so on.
func (o *shape) numbered() bool { return len(o.sources) > 1 || o.colsep != nil || o.grouped }

// appends reports whether map should append the input to a command that has no replacement strings.
// It shouldn't if the task receives the input in another way.
func (o *mapOptions) appends() bool {
	switch {
	case o.takesNoInput():
		return false
	case o.CallsFunction():
		return true
	}
	return o.array == nil && !o.each.passesInput(o.width())
}

// takesNoInput reports whether -pipe, -stdin or -N 0 keeps the input out of the command.
func (o *mapOptions) takesNoInput() bool {
	readsStdin := o.pipe.on || len(o.each.stdin) > 0
	return readsStdin || o.grouped && o.perTask == 0
}

// checkShape checks the flags of shape.
func (o *mapOptions) checkShape() error {
	more := o.Flags.Given("colsep", "header", "N")
	switch {
	case o.Flags.IsSet("header") && len(o.Operands) > 0 && o.Operands[0] == ":":
		return errors.New("-header doesn't take a value; hint: remove the colon")
	case o.array != nil && len(more) > 0:
		return fmt.Errorf("-array can't be used with %s", more[0])
	case o.grouped && (o.perTask < 0 || o.perTask > master.MaxBatchLimit):
		return fmt.Errorf("invalid -N %d: expected 0 to %d", o.perTask, master.MaxBatchLimit)
	case o.asText && !o.CallsFunction():
		return errors.New("-text needs -py, -node, -js or -func")
	}
	return nil
}

// openSources opens the input sources. Afterwards the names and number of the columns are known, so
// parseWord can be called. The caller must call o.table.closeUnread, even after an error.
func (o *mapOptions) openSources(stdin io.Reader, note func(string)) (err error) {
	if o.table, err = newTable(o, stdin, note); err != nil {
		return err
	}

	o.table.command = lists.Map(o.commandTexts(), o.parseWord)
	if err := o.checkColumns(); err != nil {
		return err
	}
	hints.WarnOfNumberedInput(o.parser(), o.commandTexts(), note)
	if o.array == nil { // -array's numbers can't inject code
		hints.WarnOfInputAsCode(o.parser(), &o.Program, note)
	}

	if err := o.readRaw(); err != nil || !o.CallsFunction() {
		return err
	}
	return o.checkArgs()
}

// commandTexts returns the line of -shell, or else the operands.
func (o *mapOptions) commandTexts() []string {
	if o.Shell != "" {
		return []string{o.Shell}
	}
	return o.Operands
}

// width returns how many numbered values, {1} to {N}, each task's input has.
func (o *shape) width() int {
	if !o.numbered() {
		return 0
	}
	n := len(o.sources)
	if o.table != nil {
		for _, l := range o.table.lists {
			n += l.width - 1
		}
	}
	if o.grouped {
		n *= o.perTask
	}
	return n
}

// array is the range of numbers given to -array.
type array struct{ from, to, step int }

var arrayForm = text.MustCompile(`^(\d+)-(\d+)(?::(\d+))?$`)

// parseArray reads A-B[:STEP].
func parseArray(s string) (array, error) {
	numbers := arrayForm.FindStringSubmatch(s)
	if numbers == nil {
		return array{}, errors.New("expected A-B or A-B:STEP, in whole numbers")
	}

	from, _ := strconv.ParseInt(numbers[1], 10, 64) // saturates if there are too many digits
	to, _ := strconv.ParseInt(numbers[2], 10, 64)
	step, _ := strconv.ParseInt(cmp.Or(numbers[3], "1"), 10, 64)
	switch {
	case from > to:
		return array{}, fmt.Errorf("the first number (%d) is larger than the last (%d)", from, to)
	case step < 1:
		return array{}, errors.New("expected a step of at least 1")
	case to > math.MaxInt32:
		return array{}, fmt.Errorf("expected numbers up to %d", math.MaxInt32)
	case (to-from)/step >= math.MaxInt:
		return array{}, fmt.Errorf("expected at most %d numbers on a 32-bit system", math.MaxInt32)
	}

	if step > to-from { // step may not fit in an int
		return array{from: int(from), to: int(from), step: 1}, nil
	}
	return array{from: int(from), to: int(to), step: int(step)}, nil
}

func (a *array) count() int { return (a.to-a.from)/a.step + 1 }

func (a *array) at(i int) int { return a.from + i*a.step }
