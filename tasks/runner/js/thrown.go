package js

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/dop251/goja"

	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

const (
	maxLineBytes = 4 << 10 // the longest text of an outcome
	maxFrames    = 20      // the most frames shown in a stack trace

	frameStart = "\n    at " // separates the error from its stack
)

// rejection is the error of a promise that was rejected.
type rejection struct {
	reason    goja.Value
	unhandled bool // the script did not return the promise, and did not handle its rejection
}

func (e *rejection) Error() string { return "rejected: " + e.reason.String() }

// describe formats the error that ended a script. It returns one line for the outcome's text, and
// the full message with its stack for standard error.
func (e *evaluation) describe(err error) (line, stack string) {
	var head, frames string
	switch err := err.(type) { // not errors.As, because unwrapping an Exception runs code of the script
	case *goja.StackOverflowError:
		head = fmt.Sprintf("RangeError: calls nest more than %d deep", MaxCalls)
		frames = e.frames(err.Stack())
	case *goja.Exception:
		head, frames = e.thrown(err.Value(), err.Stack())
	case *rejection:
		head, frames = e.thrown(err.reason, nil)
		if err.unhandled {
			head = "unhandled rejection: " + head
		}
	default:
		return oneLine(err.Error()), ""
	}

	line = oneLine(head)
	if at := position.FindStringSubmatch(frames); at != nil {
		line += " (at line " + at[1] + ")"
	}
	return line, head + "\n" + frames
}

// thrown returns the text of a thrown value and its stack. The name, message and stack of an
// error may be getters, so this runs code of the script.
func (e *evaluation) thrown(v goja.Value, stack []goja.StackFrame) (head, frames string) {
	if isError(v) {
		var text string
		err := e.try(func() error {
			text = e.errorText(v.(*goja.Object))
			return nil
		})
		if err != nil {
			return "an error that throws when it is read", e.frames(stack)
		}

		head, frames, ok := strings.Cut(text, frameStart)
		if ok {
			frames = frameStart[1:] + frames + "\n"
		}
		return head, frames
	}

	var text []byte
	err := e.try(func() error {
		text = show(e, v)
		return nil
	})
	if err != nil {
		text = []byte(kindOf(v))
	}
	return "thrown: " + string(text), e.frames(stack)
}

// isError reports whether v is an Error or an instance of a subclass.
func isError(v goja.Value) bool {
	o, ok := v.(*goja.Object)
	return ok && o.ExportType() != proxyType && o.ClassName() == "Error"
}

// errorText returns an error with its stack as Node writes it, without a line end.
func (e *evaluation) errorText(o *goja.Object) string {
	s, ok := o.Get("stack").(goja.String)
	if !ok {
		return hint(o.String())
	}

	head, frames, ok := strings.Cut(e.tidy(s.String()), frameStart)
	if !ok {
		return hint(head)
	}
	return hint(head) + frameStart + frames
}

// frames returns the text of a stack.
func (e *evaluation) frames(stack []goja.StackFrame) string {
	var b bytes.Buffer
	for i := range stack {
		b.WriteString("\tat ")
		stack[i].Write(&b)
		b.WriteByte('\n')
	}
	if b.Len() == 0 {
		return ""
	}
	return e.tidy(b.String()) + "\n"
}

var (
	// frame matches a position as the engine writes it, followed by the number of an instruction.
	frame = text.MustCompile(`(\S+):(\d+):(\d+)\(\d+\)`)
	// position matches a position in the source of the task.
	position = text.MustCompile(regexp.QuoteMeta(fileName) + `:(\d+:\d+)`)
	// undefined matches the error for an undefined name.
	undefined = text.MustCompile(`^ReferenceError: (\w+) is not defined$`)
)

// tidy converts a stack of the engine to the form of Node.
func (e *evaluation) tidy(stack string) string {
	lines := strings.Split(strings.TrimRight(stack, "\n"), "\n")
	kept := lines[:0]
	frames := 0
	for _, l := range lines {
		if at, ok := strings.CutPrefix(l, "\tat "); ok {
			frames++
			if frames > maxFrames {
				continue
			}
			l = "    at " + frame.ReplaceAllStringFunc(at, e.place)
		}
		kept = append(kept, l)
	}

	if frames > maxFrames {
		kept = append(kept, fmt.Sprintf("    ... and %d more", frames-maxFrames))
	}
	return strings.Join(kept, "\n")
}

// place rewrites a position from the engine's stack trace as FILE:LINE:COLUMN, dropping the
// instruction number. On the first line of the source, it also subtracts Program.shift from the
// column.
func (e *evaluation) place(s string) string {
	m := frame.FindStringSubmatch(s)
	file, line := m[1], m[2]
	column, _ := strconv.Atoi(m[3])

	if line == "1" && strings.TrimPrefix(file, "(") == fileName {
		column = max(column-e.shift, 1)
	}
	return file + ":" + line + ":" + strconv.Itoa(column)
}

// absent are names that scripts for Node or browsers use, with the feature that is missing here.
var absent = map[string]string{
	"require":        "modules",
	"module":         "modules",
	"exports":        "modules",
	"process":        "processes",
	"Buffer":         "Buffer (use Uint8Array)",
	"setTimeout":     "timers",
	"setInterval":    "timers",
	"setImmediate":   "timers",
	"queueMicrotask": "timers",
	"clearTimeout":   "timers",
	"clearInterval":  "timers",
	"clearImmediate": "timers",
	"fetch":          "network",
	"XMLHttpRequest": "network",
	"WebSocket":      "network",
	"window":         "browser",
	"document":       "browser",
	"import":         "modules",
	"export":         "modules",
}

// hint explains the error for an undefined name if Node or browsers define it.
func hint(head string) string {
	if m := undefined.FindStringSubmatch(head); m != nil && absent[m[1]] != "" {
		return fmt.Sprintf("ReferenceError: %s is not available in scagent's js: it has no %s", m[1], absent[m[1]])
	}
	return head
}

// explain improves the text of a syntax error at import or export.
func explain(source string, err *SyntaxError) *SyntaxError {
	lines := strings.SplitN(source, "\n", err.Line+1)
	if err.Line > len(lines) || err.Column < 1 || err.Column > len(lines[err.Line-1]) {
		return err
	}

	for _, word := range []string{"import", "export"} {
		if strings.HasPrefix(lines[err.Line-1][err.Column-1:], word) {
			err.Text = fmt.Sprintf("%s is not available in scagent's js: it has no %s", word, absent[word])
		}
	}
	return err
}

// oneLine converts s to a single line of at most maxLineBytes, for the text of an outcome.
func oneLine(s string) string { return phrase.OneLine(s, maxLineBytes) }
