package mapcmd

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// source is a list of inputs, one of several that are combined.
type source struct {
	mark   string   // the word before it on the command line: :::, :::: or -a; empty if there is none
	values []string // the values after :::; empty if file is set
	file   string   // after :::: or -a; - is standard input
	linked bool     // paired value by value with the previous source (:::+)
}

func (s source) isStdin() bool { return s.file == "-" }

// sourceMarks are the words that end the command.
var sourceMarks = []string{":::", ":::+", "::::", "::::+"}

// splitSources splits args into the command and the input sources that follow it. As in GNU
// parallel, each file is a separate source, and the -a files come first.
func splitSources(args, files []string) (command []string, sources []source, err error) {
	sources = lists.Map(files, func(file string) source { return source{mark: "-a", file: file} })

	isMark := func(s string) bool { return slices.Contains(sourceMarks, s) }
	first := slices.IndexFunc(args, isMark)
	if first < 0 {
		first = len(args)
	}

	for rest := args[first:]; len(rest) > 0; {
		mark, linked := strings.CutSuffix(rest[0], "+")
		values := rest[1:]
		if next := slices.IndexFunc(values, isMark); next >= 0 {
			values = values[:next]
		}

		switch {
		case linked && len(sources) == 0:
			return nil, nil, fmt.Errorf("%s has no earlier list of inputs to link to; hint: remove the +", rest[0])
		case mark == ":::":
			sources = append(sources, source{mark: mark, values: values, linked: linked})
		case len(values) == 0:
			return nil, nil, fmt.Errorf("%s needs a file name, or - for standard input", rest[0])
		default:
			for _, file := range values {
				sources = append(sources, source{mark: mark, file: file, linked: linked})
			}
		}
		rest = rest[1+len(values):]
	}

	stdins := 0
	for _, s := range sources {
		if s.isStdin() {
			stdins++
		}
		if s.file == "" && s.mark != ":::" {
			return nil, nil, fmt.Errorf("a file name after %s is empty", s.mark)
		}
	}
	if stdins > 1 {
		return nil, nil, errors.New("standard input can be read only once; hint: give - only once")
	}
	return args[:first], sources, nil
}

// valueList is an open input source, whose values are read on demand. If several sources are
// combined, it can keep its values so that it can be read repeatedly.
type valueList struct {
	name  string   // for messages
	file  *os.File // nil: standard input, or the values were on the command line
	size  int      // the number of values, or -1 if unknown
	width int      // the number of columns
	first []string // the cells of its first row, with -colsep or -header

	pull  func() (string, error, bool) // returns the next value that was never read
	stop  func()                       // ends pull
	keep  bool                         // values that are read are kept for another pass
	kept  follow.Spool
	again *bufio.Reader // the kept values that this pass has yet to return
}

// openSource opens a source of the command line.
func (o *mapOptions) openSource(s *source, stdin io.Reader, note func(string)) (*valueList, error) {
	l := &valueList{name: "the command line", width: 1, size: -1, again: new(follow.Spool).Reader()}

	var valueAt func(i int) string // for values given on the command line
	all := func(yield func(string, error) bool) {
		short := o.newShortRows()
		for i := range l.size {
			if warning := short.check(valueAt(i)); warning != "" {
				note(l.name + ": the input " + warning)
			}
			if !yield(valueAt(i), nil) {
				return
			}
		}
	}

	switch {
	case o.array != nil:
		l.size = o.array.count()
		valueAt = func(i int) string { return strconv.Itoa(o.array.at(i)) }
	case s.file == "":
		values := slices.DeleteFunc(slices.Clone(s.values), func(v string) bool { return v == "" && o.noEmpty })
		l.size = len(values)
		valueAt = func(i int) string { return values[i] }
	case s.isStdin():
		l.name = "standard input"
		all = o.readList(l.name, stdin, note)
	default:
		f, err := os.Open(s.file)
		if err != nil && s.mark == "-a" {
			err = fmt.Errorf("-a: %w", err)
		}
		if err != nil {
			return nil, err
		}
		l.name = s.file
		l.file = f
		all = o.readList(l.name, transfer.WithLateEnd(f), note)
	}

	l.pull, l.stop = iter.Pull2(all)
	return l, nil
}

// next returns the next value, if there is one. To start over from the first kept value, set
// l.again to l.kept.Reader().
func (l *valueList) next() (value string, ok bool, err error) {
	if _, kept, err := follow.NextRecord(l.again); err != io.EOF {
		return string(kept), err == nil, err
	}

	value, err, ok = l.pull()
	ok = ok && err == nil
	if ok && l.keep {
		l.kept.Add(follow.Stdout, []byte(value))
	}
	return value, ok, err
}

// readAll keeps all values, and counts them.
func (l *valueList) readAll() error {
	for {
		if _, ok, err := l.next(); !ok || err != nil {
			l.size = l.kept.Count
			return err
		}
	}
}

// lookAhead yields the values from the beginning without consuming them, so that the tasks still
// get them. It stops after yielding an error.
func (l *valueList) lookAhead(yield func(string, error) bool) {
	defer func(keep bool, again *bufio.Reader) {
		l.keep = keep
		l.again = again
	}(l.keep, l.again)
	l.keep = true
	l.again = l.kept.Reader()

	for {
		value, ok, err := l.next()
		if err != nil {
			yield("", err)
		}
		if !ok || !yield(value, nil) {
			return
		}
	}
}

func (l *valueList) close() {
	l.stop()
	l.kept.Close()
	l.file.Close() // a nil file can be closed
}

// maxInputBytes is the maximum length of one input, which has to fit inside its task.
const maxInputBytes = 512 << 10

// inputList reads inputs from a file. With -0, each input ends with a NUL and is passed on
// unchanged. Otherwise each line is an input, minus what editors and spreadsheets add: a byte-order
// mark, CRLF line endings, trailing empty lines and quotes.
type inputList struct {
	name string
	r    io.Reader
	o    *mapOptions
	note func(string) // receives messages about lines that are changed or look like a mistake

	rows     *rowJoiner // if nil, each line is one input
	short    *shortRows
	mark     text.Mark
	line     int // the current line number, starting at 1
	seq      int // how many inputs have been yielded
	emptyAt  int // the line number of the first pending empty line
	empty    int // how many empty lines are pending
	joined   int // how many multi-line rows may really be several rows
	sepLine  bool
	crlf     bool
	unquoted bool
	said     map[string]bool // kinds of lines about which a message was printed
}

// readList returns an iterator over the inputs in r. It stops after yielding an error.
func (o *mapOptions) readList(name string, r io.Reader, note func(string)) iter.Seq2[string, error] {
	l := &inputList{name: name, r: r, o: o, note: note, short: o.newShortRows(), said: map[string]bool{}}
	if o.colsep != nil && !o.null {
		l.rows = &rowJoiner{format: o.newRowFormat()}
	}

	return func(yield func(string, error) bool) {
		if err := l.scan(yield); err != nil {
			yield("", err)
		}
	}
}

// scan yields the inputs, and returns any error that stops it.
func (l *inputList) scan(yield func(string, error) bool) error {
	r := l.r
	if !l.o.null {
		b := bufio.NewReader(r)
		r, l.mark = text.NewReader(b)
		if err := l.peek(b); err != nil {
			return err
		}
	}

	s := bufio.NewScanner(r)
	s.Buffer(nil, maxInputBytes+1)
	s.Split(l.split)

	for s.Scan() {
		l.line++
		rows, err := l.addLine(s.Text())
		if err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
		if !l.yieldRows(rows, yield) {
			return nil
		}
	}
	switch err := s.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return fmt.Errorf("input %d of %s is longer than %d bytes; hint: put the data in a file, and upload it with -in", l.seq+1, l.name, maxInputBytes)
	case err != nil:
		return fmt.Errorf("read %s: %w", l.name, err)
	}

	if l.rows != nil {
		rows, err := l.rows.finish()
		if err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
		if !l.yieldRows(rows, yield) {
			return nil
		}
	}
	l.summary()
	return nil
}

// addLine processes one line of the file, and returns the rows that it completes. There may be
// none, because a quoted cell can continue on the next line.
func (l *inputList) addLine(line string) (rows []tableRow, err error) {
	if !l.o.null {
		if line, err = l.clean(line); err != nil {
			return nil, fmt.Errorf("line %d %w", l.line, err)
		}
	}

	row := tableRow{text: line, line: l.line}
	if l.rows == nil {
		return []tableRow{row}, nil
	}

	if l.line == 1 {
		l.sepLine, err = l.rows.format.isSeparatorLine(line)
		if l.sepLine || err != nil {
			return nil, err
		}
	}
	return l.rows.add(row)
}

// yieldRows yields the input for each row, and reports whether the consumer wants more. Empty rows
// are held back until a non-empty row follows, so that trailing ones are dropped.
func (l *inputList) yieldRows(rows []tableRow, yield func(string, error) bool) bool {
	for _, row := range rows {
		text := l.inputOf(row)
		if text == "" && (!l.o.null || l.o.noEmpty) {
			if l.empty == 0 {
				l.emptyAt = row.line
			}
			l.empty++
			continue
		}

		if warning := l.short.check(text); warning != "" {
			l.note(fmt.Sprintf("%s: %s: %s", l.name, l.placeOf(row), warning))
		}
		if !l.yieldEmpty(yield) || !yield(text, nil) {
			return false
		}
		l.seq++
	}
	return true
}

// inputOf returns the input of a row, and prints a message if the row looks like a mistake.
func (l *inputList) inputOf(row tableRow) string {
	if l.rows == nil || row.text == "" {
		return row.text
	}

	if l.rows.mayHideRows(row) {
		l.joined++
		l.noteOnce("joined", fmt.Sprintf("lines %d to %d form one row, because a quoted cell spans them; hint: if the quotes are plain text, add -no-quotes",
			row.line, row.lastLine()))
	}

	if !l.rows.format.isEmpty(row.text) {
		return row.text
	}
	if l.o.noEmpty {
		return ""
	}
	l.noteOnce("cells", fmt.Sprintf("line %d has only empty cells; hint: to skip such lines, add -r", row.line))
	return row.text
}

// placeOf returns where a row begins.
func (l *inputList) placeOf(row tableRow) string {
	if l.o.null {
		return fmt.Sprintf("input %d", row.line)
	}
	return fmt.Sprintf("line %d", row.line)
}

// peek returns an error if the buffered start of the file contains a NUL. In a UTF-16 file, the
// first lines may have no NUL, and they must not run as tasks before a later line reveals the
// encoding.
func (l *inputList) peek(b *bufio.Reader) error {
	if l.mark == text.UTF16LE || l.mark == text.UTF16BE {
		return nil
	}

	head, _ := b.Peek(b.Buffered())
	if i := bytes.IndexByte(head, 0); i >= 0 {
		return fmt.Errorf("%s: line %d %w", l.name, text.Line(head, i), errNUL)
	}
	return nil
}

// errNUL is worded to follow "line N" in an error message.
var errNUL = errors.New("contains a NUL byte; hint: if inputs end with NUL, add -0; hint: if the file is UTF-16, save it as UTF-8")

func (l *inputList) split(data []byte, last bool) (int, []byte, error) {
	delimiter := byte('\n')
	if l.o.null {
		delimiter = 0
	}
	if i := bytes.IndexByte(data, delimiter); i >= 0 {
		return i + 1, data[:i], nil
	}
	if last && len(data) > 0 {
		return len(data), data, nil
	}
	return 0, nil, nil
}

// yieldEmpty yields the pending empty lines, once a non-empty line has followed them.
func (l *inputList) yieldEmpty(yield func(string, error) bool) bool {
	n := l.empty
	l.empty = 0
	if l.o.noEmpty {
		return true
	}

	if n > 0 {
		l.noteOnce("empty", fmt.Sprintf("line %d is empty, so its task gets an empty input; hint: to skip empty lines, add -r", l.emptyAt))
	}
	for ; n > 0; n-- {
		if !yield("", nil) {
			return false
		}
		l.seq++
	}
	return true
}

// clean returns the input in a line, without a CRLF ending or spreadsheet quotes. Its errors are
// worded to follow "line N".
func (l *inputList) clean(content string) (string, error) {
	line := strings.TrimRight(content, "\r")
	l.crlf = l.crlf || line != content

	switch {
	case l.mark == text.None && strings.Contains(line, "\x00"):
		return "", errNUL
	case l.mark != text.None:
		if err := text.Check([]byte(line), l.mark); err != nil {
			return "", err
		}
	case !utf8.ValidString(line):
		l.noteOnce("bytes", fmt.Sprintf("line %d isn't valid UTF-8, so its bytes are passed on unchanged", l.line))
	}

	if strings.ContainsRune(line, '\r') {
		return "", errors.New("contains carriage returns; hint: save the file with LF or CRLF line endings, or end each input with NUL and add -0")
	}
	if line != strings.TrimRight(line, " \t") && l.o.colsep == nil {
		l.noteOnce("spaces", fmt.Sprintf("line %d ends with a space, which is part of the input", l.line))
	}

	takesJSON := l.o.CallsFunction() && !l.o.asText
	keepsQuotes := takesJSON || l.o.noQuotes || l.o.colsep != nil
	if field, ok := quoted(line); ok && !keepsQuotes {
		if l.crlf || l.mark != text.None {
			l.unquoted = true
			return field, nil
		}
		l.noteOnce("quotes", fmt.Sprintf("line %d is in quotes, which are part of the input", l.line))
	}
	return line, nil
}

// quoted returns the text of a field that a spreadsheet has put into quotes.
func quoted(line string) (string, bool) {
	field := spreadsheetField.FindStringSubmatch(line)
	if field == nil {
		return "", false
	}
	return strings.ReplaceAll(field[1], `""`, `"`), true
}

var spreadsheetField = text.MustCompile(`^"((?:[^"]|"")*)"$`)

// noteOnce prints a message about the first line of each kind.
func (l *inputList) noteOnce(kind, text string) {
	if !l.said[kind] {
		l.said[kind] = true
		l.note(l.name + ": " + text)
	}
}

// summary tells the user what was removed from the file, such as a byte-order mark, and how many
// rows span several lines.
func (l *inputList) summary() {
	if l.joined > 1 {
		l.note(fmt.Sprintf("%s: quoted cells span several lines in %d rows", l.name, l.joined))
	}

	var parts []string
	if l.mark != text.None {
		parts = append(parts, "the byte-order mark ("+string(l.mark)+")")
	}
	if l.sepLine {
		parts = append(parts, "the sep= line")
	}
	if l.crlf {
		parts = append(parts, "CRLF line endings")
	}
	if l.unquoted {
		parts = append(parts, "spreadsheet quotes")
	}
	if l.empty > 0 && !l.o.noEmpty {
		parts = append(parts, fmt.Sprintf("%d empty %s at the end", l.empty, phrase.Plural(l.empty, "line", "lines")))
	}

	if n := len(parts); n > 0 {
		l.note(l.name + ": removed " + render.JoinNonEmpty(" and ", strings.Join(parts[:n-1], ", "), parts[n-1]))
	}
}
