package submit

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks"
)

// play gives events to the printer for the arguments of submit, and returns its output without messages. An event is
// "LABEL INDEX TYPE TEXT".
func play(t *testing.T, args string, several, color bool, events ...string) (stdout, stderr string) {
	t.Helper()
	o, err := cmdtest.Parsed(Flags, append(strings.Fields(args), "x"))
	if err != nil {
		t.Fatal(err)
	}
	c := cmdtest.NewConsole("")
	s := follow.NewStreams(&c.Env)
	s.Quiet = true
	p := follow.NewPrinter(o.printFormat(several, color), s)
	for _, line := range events {
		var label, kind string
		var index int
		fmt.Sscan(line, &label, &index, &kind)
		_, text, _ := strings.Cut(line, kind)
		text = strings.TrimPrefix(text, " ")
		e := &api.StreamEvent{Type: kind, Index: index, Worker: label, Attempt: 1}
		switch kind {
		case "stdout", "stderr":
			e.Type, e.Stream, e.DataBase64 = api.StreamOutput, kind, []byte(text)
		case "done":
			e.Type, e.Result = api.StreamResult, &api.TaskStatus{Index: index, Kind: tasks.Command, State: tasks.StateDone, Worker: label}
		case "value":
			e.Type, e.Result = api.StreamResult, &api.TaskStatus{Index: index, Kind: tasks.Function, State: tasks.StateDone, Result: []byte(text)}
		}
		p.Event(label, e)
	}
	p.End()
	if err := s.Flush(); err != nil {
		t.Fatal(err)
	}
	return c.Out.String(), c.Err.String()
}

func TestPrinters(t *testing.T) {
	for _, c := range []struct {
		name           string
		args           string
		several        bool
		events         []string
		stdout, stderr string
	}{
		{"one target is raw", "", false,
			[]string{"n1 0 started", "n1 0 stdout a\x00\xff", "n1 0 stderr e\n", "n1 0 again", "n1 0 stdout \x1b[31mb", "n1 0 done"},
			"a\x00\xff\x1b[31mb", "e\n"},
		{"one target's value", "", false, []string{"n1 0 stdout log", "n1 0 value {\"a\":1}"}, "log{\"a\":1}\n", ""},
		{"one target's lack of a value", "", false, []string{"n1 0 value"}, "null\n", ""},
		{"whole lines with names", "-all", true,
			[]string{"n1 0 stdout a", "n2 1 stdout x\ny\nz", "n1 0 stderr E", "n1 0 stdout b\n\nc", "n2 1 done", "n1 0 stderr F\n", "n1 0 done"},
			"n2: x\nn2: y\nn1: ab\nn1: \nn2: z\nn1: c\n", "n1: EF\n"},
		{"an attempt's half line is dropped", "-all", true, []string{"n1 0 stdout a\nhal", "n1 0 again", "n1 0 stdout b\n", "n1 0 done"}, "n1: a\nn1: b\n", ""},
		{"values with names", "-all", true, []string{"n1 0 stdout log", "n1 0 value 1", "n2 1 value"}, "n1: log\nn1: 1\nn2: null\n", ""},
		{"lines without names", "-all -no-prefix", true, []string{"n1 0 stdout a", "n2 1 stdout x\n", "n1 0 done", "n2 1 done"}, "x\na\n", ""},
		{"retries print the last attempt", "-all -retry 1", true,
			[]string{"n1 0 stdout void\n", "n1 0 stderr void\n", "n2 1 stdout x\n", "n1 0 again", "n1 0 stdout a\n", "n1 0 stderr e\n", "n2 1 done", "n1 0 done"},
			"n2: x\nn1: a\n", "n1: e\n"},
		{"folded", "-all -fold", true,
			[]string{"n3 2 stdout same\n", "n1 0 stdout sa", "n1 0 stdout me\n", "n2 1 stdout void", "n2 1 again", "n2 1 stdout other", "n2 1 stderr e\n",
				"n3 2 done", "n4 3 done", "n1 0 done", "n2 1 done"},
			"n1,n3:\nsame\nn2:\nother\n", "n2:\ne\n"},
		{"folded values", "-all -fold", true, []string{"n2 1 value 1", "n1 0 value 1", "n3 2 value 2"}, "n1,n2:\n1\nn3:\n2\n", ""},
		{"folded without names", "-all -fold -no-prefix", true, []string{"n1 0 stdout a", "n2 1 stdout a", "n1 0 done", "n2 1 done"}, "a\n", ""},
		{"events", "-json-stream", true, []string{"n1 0 started", "n1 0 stdout a"},
			`{"type":"started","index":0,"worker":"n1","attempt":1}` + "\n" +
				`{"type":"output","index":0,"worker":"n1","attempt":1,"stream":"stdout","data_base64":"YQ=="}` + "\n", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			stdout, stderr := play(t, c.args, c.several, false, c.events...)
			stderr, _, _ = strings.Cut(stderr, "scagent: warning: ") // about a restart
			if stdout != c.stdout || stderr != c.stderr {
				t.Errorf("stdout %q\n  want %q\nstderr %q\n  want %q", stdout, c.stdout, stderr, c.stderr)
			}
		})
	}
}

func TestNamesAreColouredOnTerminal(t *testing.T) {
	stdout, stderr := play(t, "-all", true, true, "n1 0 stdout a\n", "n2 1 stdout b\n", "n1 0 stderr e\n")
	if want := "\x1b[32mn1:\x1b[0m a\n\x1b[33mn2:\x1b[0m b\n"; stdout != want || stderr != "n1: e\n" {
		t.Errorf("stdout %q, want %q; stderr %q", stdout, want, stderr)
	}
}

func TestLongLinesAreBroken(t *testing.T) {
	var parts []string
	for range 3 {
		parts = append(parts, "n1 0 stdout "+strings.Repeat("x", follow.MaxLineBytes/2))
	}
	stdout, _ := play(t, "-all", true, false, append(parts, "n1 0 stdout y", "n1 0 done")...)
	lines := strings.SplitAfter(stdout, "\n")
	if len(lines) != 3 || len(lines[0]) != len("n1: ")+follow.MaxLineBytes+1 || lines[1] != "n1: "+strings.Repeat("x", follow.MaxLineBytes/2)+"y\n" {
		t.Errorf("%d lines, the first of %d bytes; want 2 of which the first has %d", len(lines)-1, len(lines[0]), len("n1: ")+follow.MaxLineBytes+1)
	}
}
