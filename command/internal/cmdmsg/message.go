// Package cmdmsg prints scagent's own messages on standard error, in the same form for all commands:
//
//	scagent: error: 2 of 10 tasks failed with exit status 1 (inputs "7" and "9")
//	scagent: hint: see their output with: scagent logs xurzsi3a
//
// Every line begins with "scagent", because the tasks write to the same stream.
//
// # Hints
//
// A message is a single line of text wherever it is made, because errors also end up in JSON and in
// logs. It marks a remedy with "; hint: " and a further fact with "; note: ":
//
//	errors.New("conv.sh isn't executable; hint: make it executable with: chmod +x conv.sh")
//
// The Printer starts a new line at each marker. Text without markers stays on one line.
package cmdmsg

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// Level is the label of a line.
type Level string

const (
	Error   Level = "error"   // the command did not do what was asked
	Warning Level = "warning" // a result may not be what the user expects
	Note    Level = "note"    // a fact that is worth knowing
	Hint    Level = "hint"    // what the user can do next
	Status  Level = ""        // progress, or the confirmation of what the user asked for
)

// colors has the ANSI attributes of the labels.
var colors = map[Level]string{Error: "1;31", Warning: "1;33", Note: "1;32", Hint: "1;36"}

// Line is one line of a message.
type Line struct {
	Level Level
	Text  string
}

// Split divides a message at its markers. The first line gets the given level.
func Split(level Level, text string) (lines []Line) {
	for {
		before, after, next := text, "", Status
		for _, marked := range []Level{Hint, Note} {
			if first, rest, found := strings.Cut(text, "; "+string(marked)+": "); found && len(first) < len(before) {
				before, after, next = first, rest, marked
			}
		}

		lines = append(lines, Line{level, before})
		if next == Status {
			return lines
		}
		level, text = next, after
	}
}

// Summary returns a message without its hints and notes, for places where only one line fits.
func Summary(text string) string { return Split(Status, text)[0].Text }

// WithoutRepeats returns a message without the hints and notes that an earlier message had too.
func WithoutRepeats(text, earlier string) string {
	lines, said := Split(Status, text), Split(Status, earlier)

	text = lines[0].Text
	for _, line := range lines[1:] {
		if !slices.Contains(said, line) {
			text += "; " + string(line.Level) + ": " + line.Text
		}
	}
	return text
}

// HasHint reports whether a message says what to do.
func HasHint(text string) bool { return strings.Contains(text, "; hint: ") }

// Format returns a message as it is printed, with a line break at the end.
func Format(level Level, text string, color bool) string {
	var b strings.Builder
	for _, line := range Split(level, text) {
		line.write(&b, color)
	}
	return b.String()
}

func (l Line) write(b *strings.Builder, color bool) {
	label := ""
	switch {
	case l.Level == Status:
	case color:
		label = fmt.Sprintf("\x1b[%sm%s:\x1b[0m ", colors[l.Level], l.Level)
	default:
		label = string(l.Level) + ": "
	}

	// A line break in the text starts an indented line, as for a command to copy.
	for part := range strings.SplitSeq(l.Text, "\n") {
		b.WriteString("scagent: " + label + strings.TrimLeft(part, " ") + "\n")
		label = "  "
	}
}

// Printer writes messages. Its methods take a format as fmt.Printf does, and ignore write errors. Pass
// any text from a task or another host through package printable first.
type Printer struct {
	// Writer returns standard error. It is called for each message.
	Writer func() io.Writer

	Color bool // color the labels
	Quiet bool // print only errors and warnings, as with -q
}

// Error says that the command did not do what was asked.
func (p Printer) Error(format string, a ...any) { p.Print(Error, format, a...) }

// Warn says that a result may not be what the user expects.
func (p Printer) Warn(format string, a ...any) { p.Print(Warning, format, a...) }

// Note states a fact that the user might otherwise miss, unless p is quiet.
func (p Printer) Note(format string, a ...any) { p.Advise(Note, format, a...) }

// Hint says what to do about something that was just printed, unless p is quiet.
func (p Printer) Hint(format string, a ...any) { p.Advise(Hint, format, a...) }

// Status reports progress or confirms a request without a label, unless p is quiet.
func (p Printer) Status(format string, a ...any) { p.Advise(Status, format, a...) }

// Advise prints a message of any level, unless p is quiet.
func (p Printer) Advise(level Level, format string, a ...any) {
	if !p.Quiet {
		p.Print(level, format, a...)
	}
}

// Print prints a message of any level, even if p is quiet.
func (p Printer) Print(level Level, format string, a ...any) {
	io.WriteString(p.Writer(), Format(level, fmt.Sprintf(format, a...), p.Color))
}
