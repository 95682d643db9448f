package mapcmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// listed returns the inputs of a list, and the messages about it.
func listed(t *testing.T, o *mapOptions, text string) (inputs, notes string) {
	t.Helper()
	var said []string
	for in, err := range o.readList("l", strings.NewReader(text), func(s string) { said = append(said, s) }) {
		if err != nil {
			return inputs, "error: " + err.Error()
		}
		inputs += fmt.Sprintf("[%s]", in)
	}
	return inputs, strings.Join(said, "|")
}

func TestInputListNormalization(t *testing.T) {
	utf16 := "\xff\xfea\x00\r\x00\n\x00\xfc\x00\r\x00\n\x00"
	for _, c := range []struct {
		name, text, want, notes string
		o                       mapOptions
	}{
		{name: "plain", text: "a\nb c\n", want: "[a][b c]"},
		{name: "no last newline", text: "a\nb", want: "[a][b]"},
		{name: "of Notepad", text: "\ufeffa\r\nb\r\n\r\n", want: "[a][b]", notes: "l: removed the byte-order mark (UTF-8), CRLF line endings and 1 empty line at the end"},
		{name: "of PowerShell", text: utf16, want: "[a][ü]", notes: "l: removed the byte-order mark (UTF-16, little-endian) and CRLF line endings"},
		{name: "empty lines at the end", text: "a\n\n\n", want: "[a]", notes: "l: removed 2 empty lines at the end"},
		{name: "an empty line between", text: "a\n\n\nb\n\nc", want: "[a][][][b][][c]", notes: "l: line 2 is empty, so its task gets an empty input; hint: to skip empty lines, add -r"},
		{name: "an empty line between, with -r", text: "\na\n\nb\n\n", want: "[a][b]", o: mapOptions{noEmpty: true}},
		{name: "a code page", text: "a\nM\xfcller\n\xe4", want: "[a][M\xfcller][\xe4]", notes: "l: line 2 isn't valid UTF-8, so its bytes are passed on unchanged"},
		{name: "a spreadsheet's quotes", text: "a\r\n\"b, \"\"c\"\"\"\r\n", want: `[a][b, "c"]`, notes: "l: removed CRLF line endings and spreadsheet quotes"},
		{name: "quotes", text: "\"a\"\n\"b\" \"c\"\n", want: `["a"]["b" "c"]`, notes: "l: line 1 is in quotes, which are part of the input"},
		{name: "a space at an end", text: "a \n  b\n  \n", want: "[a ][  b][  ]", notes: "l: line 1 ends with a space, which is part of the input"},
		{name: "JSON", text: "\"a\"\r\n", want: `["a"]`, notes: "l: removed CRLF line endings", o: mapOptions{Job: jobflags.Job{Program: jobflags.Program{Function: "f"}}}},
		{name: "ends of old Macs", text: "a\rb\r", notes: "error: l: line 1 contains carriage returns; hint: save the file with LF or CRLF line endings, or end each input with NUL and add -0"},
		{name: "UTF-16 without a mark", text: utf16[2:], notes: "error: l: line 1 contains a NUL byte; hint: if inputs end with NUL, add -0; hint: if the file is UTF-16, save it as UTF-8"},
		{name: "UTF-16 whose first line has no NUL", text: "\x1f\x04@\x04\n\x00a\x00", notes: "error: l: line 2 contains a NUL byte; hint: if inputs end with NUL, add -0; hint: if the file is UTF-16, save it as UTF-8"},
		{name: "a NUL far down", text: strings.Repeat("a", 5000) + "\nb\x00", want: "[" + strings.Repeat("a", 5000) + "]", notes: "error: l: line 2 contains a NUL byte; hint: if inputs end with NUL, add -0; hint: if the file is UTF-16, save it as UTF-8"},
		{name: "UTF-8 after all", text: "\ufeffa\n\xff\n", want: "[a]", notes: "error: l: line 2 isn't UTF-8 (byte 0xff), and looks like a code page such as Windows-1252; hint: save it as UTF-8"},
		{name: "with -0", text: "\ufeffa\r\x00\x00\xff\n\x00", want: "[\ufeffa\r][][\xff\n]", o: mapOptions{null: true}},
		{name: "with -0 and -r", text: "a\x00\x00b", want: "[a][b]", o: mapOptions{null: true, noEmpty: true}},
	} {
		if got, notes := listed(t, &c.o, c.text); got != c.want || notes != c.notes {
			t.Errorf("%s: %q has the inputs %q and is said to be %q, want %q and %q", c.name, c.text, got, notes, c.want, c.notes)
		}
	}
}

// A joblog that an editor has saved can be read, and lines can be added.
func TestJoblogSavedByEditor(t *testing.T) {
	lines := follow.JoblogHead + "1\tw\t1.0\t0.1\t0\t0\t3\t0\tx a\n2\tw\t1.0\t0.1\t0\t0\t0\t0\tx b\n"
	for name, text := range map[string]string{
		"as written": lines, "CRLF and a mark": "\ufeff" + strings.ReplaceAll(lines, "\n", "\r\n") + "\r\n",
		"no last newline": strings.TrimSuffix(lines, "\n"), "broken off": lines + "3\tw\t1.0", "UTF-16": cmdtest.UTF16File(lines),
		"lines of spaces": strings.Replace(lines, "\n", "\n  \n", 1) + "\t\t\n",
	} {
		path := filepath.Join(t.TempDir(), "log")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for round := range 2 {
			o := &mapOptions{Job: jobflags.Job{Program: jobflags.Program{Operands: []string{"x"}}}, joblog: path, resumeFailed: true}
			l, err := openJoblog(o, newTemplate(o, &tasks.Task{}))
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			left := ""
			for i, text := range []string{"a", "b", "c"} {
				if skip, line := l.done.skipOrNumber(&replacement.Input{Text: text, Seq: i + 1}); skip {
					left += text
					l.out.WriteString(line)
				}
			}
			if want := []string{"b", "bc"}[round]; left != want {
				t.Errorf("%s: it leaves out %q, want %q", name, left, want)
			}
			if round == 0 {
				l.out.WriteString("9\tw\t1.0\t0.1\t0\t0\t0\t0\tx c\n")
			}
			if err := l.out.Flush(); err != nil {
				t.Fatal(err)
			}
			l.file.Close()
		}
	}
}

// If all lines counted as one, all inputs would run again.
func TestJoblogWithCRLineEndsIsRejected(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	text := strings.ReplaceAll(follow.JoblogHead+"1\tw\t1.0\t0.1\t0\t0\t0\t0\ta\n", "\n", "\r")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := openJoblog(&mapOptions{joblog: path, resume: true}, newTemplate(&mapOptions{}, &tasks.Task{}))
	if err == nil || !strings.Contains(err.Error(), "contains carriage returns") {
		t.Errorf("openJoblog = %v, want an error about the line ends", err)
	}
	if b, _ := os.ReadFile(path); string(b) != text {
		t.Errorf("the log has become %q", b)
	}
}
