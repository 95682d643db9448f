package histories

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/test/harness/bounds"
)

// full returns an event with every field set.
func full() history.Event {
	return history.Event{
		Mono: 1, Wall: 2, Node: "n", Boot: "b", Name: history.Offered, Task: tasks.ID{1}, Run: tasks.ID{2}, N: 1<<32 - 1, Worker: "w",
		State: tasks.StateDone, Hash: "h", Spec: "s", Key: "k", What: history.TheEnd, Why: "because", Kind: tasks.Command, AtMostOnce: true,
		Ephemeral: true, Slots: 3, Kinds: []tasks.Kind{tasks.Command, tasks.Git}, Tasks: []tasks.ID{{3}, {4}},
		Workers: []string{"w1", "w2"}, Peer: "p", To: "t", Host: "m", Client: "c", Seq: 1<<64 - 1, Attempts: 3, Hedge: true,
	}
}

// lineOf returns the line of an event as a Log writes it.
func lineOf(t testing.TB, e *history.Event) []byte {
	t.Helper()
	b, err := json.Marshal(e)
	if err != nil || !hasLinePrefix(b) {
		t.Fatalf("%+v is written as %s, %v", e, b, err)
	}
	return append(b, '\n')
}

func TestLineIsReadBackUnchanged(t *testing.T) {
	escaped := full()
	escaped.Why, escaped.Worker, escaped.Key = "two\nlines \"quoted\" <&> \\", "ü\u2028", "\x00\x7f"
	for name, e := range map[string]history.Event{"all fields": full(), "few fields": {Node: "n", Name: history.Started}, "escaped strings": escaped} {
		t.Run(name, func(t *testing.T) {
			line := lineOf(t, &e)
			var got history.Event
			if err := parse(line, &got); err != nil || !reflect.DeepEqual(got, e) {
				t.Errorf("%s\nwas read as %+v, %v\nwant %+v", line, got, err, e)
			}
		})
	}
}

// FuzzRead reads any input. Each event that was read must be written so that it is read back
// unchanged.
func FuzzRead(f *testing.F) {
	e := full()
	line := lineOf(f, &e)
	f.Add(line)
	f.Add(append(bytes.Replace(line, []byte("because"), []byte(`a\u0041`), 1), line[:40]...))
	f.Add([]byte(`{"mono":01,"wall":-1,"node":"n","boot":"","ev":"ended","tasks":[]}`))
	f.Add([]byte(`{"ev":"booted","node":"a","node":"b","kinds":["x",]}` + "\n{}"))
	f.Fuzz(func(t *testing.T, in []byte) {
		bounds.Input(t, in)
		defer bounds.Check(t)()
		if _, torn, _ := readAll(bytes.NewReader(in)); torn > bytes.Count(in, []byte("\n"))+1 {
			t.Errorf("%d lines are torn, more than there are", torn)
		}
		for line := range bytes.Lines(in) {
			var e, again history.Event
			if parse(line, &e) != nil {
				continue
			}
			e.Kinds, e.Tasks, e.Workers = nonEmpty(e.Kinds), nonEmpty(e.Tasks), nonEmpty(e.Workers)
			if err := parse(lineOf(t, &e), &again); err != nil || !reflect.DeepEqual(e, again) {
				t.Errorf("%+v\nwas read again as %+v, %v", e, again, err)
			}
		}
	})
}

// nonEmpty returns nil for an empty slice, which a line omits.
func nonEmpty[T any](l []T) []T {
	if len(l) == 0 {
		return nil
	}
	return l
}

// readAll returns the events of a history and how many lines were torn.
func readAll(r io.Reader) (es []history.Event, torn int, err error) {
	h := NewReader(r)
	for {
		var e history.Event
		switch err := h.Next(&e); err {
		case nil:
			es = append(es, e)
		case io.EOF:
			return es, h.Torn(), nil
		default:
			return es, h.Torn(), err
		}
	}
}

func TestReaderSkipsLinesTornByAKill(t *testing.T) {
	good := func(n history.Name) string {
		return `{"mono":1,"wall":1,"node":"n","boot":"b","ev":"` + string(n) + "\"}\n"
	}
	for name, c := range map[string]struct {
		in     string
		events int
		torn   int
		bad    bool
	}{
		"empty":                      {"", 0, 0, false},
		"at the end":                 {good(history.Booted) + `{"mono":1,"wal`, 1, 1, false},
		"complete without a newline": {good(history.Booted) + strings.TrimSpace(good(history.Offered)), 2, 0, false},
		"before a start":             {good(history.Booted) + `{"mono":1,"wal` + "\n" + good(history.Booted), 2, 1, false},
		"in two starts":              {good(history.Booted) + "{\"m\n" + good(history.Booted) + "{", 2, 2, false},
		"not of a Log":               {good(history.Booted) + "maaa 1 2 start", 1, 0, true},
		"before another event":       {good(history.Booted) + "{\"m\n" + good(history.Offered), 1, 0, true},
		"two before a start":         {good(history.Booted) + "{\"m\n{\"n\n" + good(history.Booted), 1, 0, true},
		"unknown event":              {good("dreamt") + good(history.Offered), 0, 0, true},
		"without a node":             {`{"ev":"offered"}` + "\n" + good(history.Offered), 0, 0, true},
		"too long":                   {good(history.Booted) + strings.Repeat("x", MaxLineBytes+1), 1, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			es, torn, err := readAll(strings.NewReader(c.in))
			if len(es) != c.events || torn != c.torn || errors.Is(err, ErrDamaged) != c.bad || (err != nil) != c.bad {
				t.Errorf("read %d events, %d torn, %v; want %d, %d, damaged %v", len(es), torn, err, c.events, c.torn, c.bad)
			}
		})
	}
}
