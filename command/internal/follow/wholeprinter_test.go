package follow

import (
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

func TestBarLines(t *testing.T) {
	for want, got := range map[string]string{
		"[###############...............] 50/100, 2 failed, 5/s, 10s left": barLine(Counts{Ended: 50, Failed: 2, Total: 100, Known: true}, 10*time.Second),
		"[##############################] 0/0":                             barLine(Counts{Known: true}, 0),
		"50/60+, 100/s":                                                    barLine(Counts{Ended: 50, Total: 60}, time.Second/2),
	} {
		if got != want {
			t.Errorf("bar is %q, want %q", got, want)
		}
	}
}

func TestWholePrinterKeepsOrder(t *testing.T) {
	for keep, want := range map[bool]string{false: "c2a3b2", true: "a3b2c2"} {
		con := cmdtest.NewConsole("")
		s := NewStreams(&con.Env)
		p := NewWholePrinter(NewRawPrinter(s), keep)
		out := func(index int, text string) {
			p.Event("w", &api.StreamEvent{Type: api.StreamOutput, Index: index, Stream: Stdout, DataBase64: []byte(text)})
		}
		done := func(index int) {
			p.Event("w", &api.StreamEvent{Type: api.StreamResult, Index: index, Result: &api.TaskStatus{State: tasks.StateDone}})
		}
		out(0, "a")
		out(2, "c")
		out(0, "1")
		p.Event("w", &api.StreamEvent{Type: api.StreamAgain, Index: 0})
		out(1, "b")
		out(2, "2")
		done(2)
		out(0, "a3")
		done(0)
		out(1, "2")
		done(1)
		p.End()
		if s.Flush(); con.Out.String() != want {
			t.Errorf("keep %v: %q, want %q", keep, con.Out.String(), want)
		}
	}
}
