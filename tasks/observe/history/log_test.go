package history_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/test/check/histories"
	"github.com/scagent/scagent/test/harness/suite"
)

func quiet() *log.Logger { return log.New(io.Discard, "", 0) }

func openTest(t testing.TB, path, boot string) *history.Log {
	t.Helper()
	l, err := history.Open(path, quiet(), history.Event{Node: "n1", Boot: boot, Slots: 2})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// readAll returns the events of a history and how many lines were torn.
func readAll(r io.Reader) (es []history.Event, torn int, err error) {
	h := histories.NewReader(r)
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

func TestReaderReturnsAddedEvents(t *testing.T) {
	path := filepath.Join(t.TempDir(), "h.jsonl")
	task := tasks.ID{1, 2, 3}
	added := []history.Event{
		{Name: history.Submitted, Task: task, Run: tasks.ID{9}, Kind: tasks.Command, AtMostOnce: true, Key: "k", Hash: "h", Spec: "s", Worker: "w"},
		{Name: history.Offered, Task: task, N: 7, Worker: "w"},
		{Name: history.Recovered, Tasks: []tasks.ID{task, {4}}},
		{Name: history.Ended, Task: task, State: tasks.StateDone, Hash: "x", N: 7, Why: `"<&>\n` + "\n"},
		{Name: histories.Deliver, Client: "c", Seq: 1 << 60},
	}
	l := openTest(t, path, "b1")
	for _, e := range added {
		l.Add(e)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l.Add(history.Event{Name: history.Offered}) // ignored after Close
	if err := l.Close(); err != nil {
		t.Errorf("the second Close = %v, want nil", err)
	}
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	got, torn, err := readAll(f)
	if err != nil || torn != 0 || len(got) != len(added)+2 {
		t.Fatalf("read %d events, %d torn, %v; want %d events", len(got), torn, err, len(added)+2)
	}
	if got[0].Name != history.Booted || got[0].Slots != 2 || got[0].Host != history.HostID() || got[len(got)-1].Name != history.Stopped {
		t.Errorf("the first event is %+v, the last %+v", got[0], got[len(got)-1])
	}
	for i, want := range added {
		g := got[i+1]
		if g.Mono < got[i].Mono || g.Wall == 0 || g.Node != "n1" || g.Boot != "b1" {
			t.Errorf("event %d has the stamp %d after %d, wall %d, node %q, boot %q", i, g.Mono, got[i].Mono, g.Wall, g.Node, g.Boot)
		}
		g.Mono, g.Wall, g.Node, g.Boot = 0, 0, "", ""
		if !reflect.DeepEqual(g, want) {
			t.Errorf("event %d came back as %+v, want %+v", i, g, want)
		}
	}
}

// Two processes of a host must be able to order their events.
func TestLogsOfOneHostShareAClock(t *testing.T) {
	dir := t.TempDir()
	a, b := openTest(t, filepath.Join(dir, "a"), "b1"), openTest(t, filepath.Join(dir, "b"), "b2")
	for range 100 {
		a.Add(history.Event{Name: history.Offered})
		b.Add(history.Event{Name: history.Started})
	}
	a.Close()
	b.Close()
	var last int64
	ra, rb := mustRead(t, filepath.Join(dir, "a")), mustRead(t, filepath.Join(dir, "b"))
	for i := 1; i <= 100; i++ {
		// The clocks agree to within a microsecond.
		if ra[i].Mono < last-int64(time.Microsecond) || rb[i].Mono < ra[i].Mono-int64(time.Microsecond) {
			t.Fatalf("pair %d has the stamps %d and %d after %d", i, ra[i].Mono, rb[i].Mono, last)
		}
		last = rb[i].Mono
	}
}

func mustRead(t *testing.T, path string) []history.Event {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	es, _, err := readAll(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	return es
}

// Otherwise the first event of the next start would be on the torn line.
func TestOpenEndsATornLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "h.jsonl")
	openTest(t, path, "b1").Close()
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	f.WriteString(`{"mono":12`)
	f.Close()
	openTest(t, path, "b2").Close()
	b, _ := os.ReadFile(path)
	es, torn, err := readAll(bytes.NewReader(b))
	if len(es) != 4 || torn != 1 || err != nil {
		t.Errorf("read %d events, %d torn, %v; want 4 and 1", len(es), torn, err)
	}
}

// disk is a file that can fail or block.
type disk struct {
	mu   sync.Mutex
	fail int           // number of writes that fail, each after half of its bytes
	hold chan struct{} // if not nil, writes block until it is closed
	got  bytes.Buffer
}

func (d *disk) Write(p []byte) (int, error) {
	if d.hold != nil {
		<-d.hold
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fail > 0 {
		d.fail--
		n, _ := d.got.Write(p[:len(p)/2])
		return n, errors.New("no space left on device")
	}
	return d.got.Write(p)
}

func TestFailedWritesAreRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &disk{fail: 5}
		l := history.New(d, history.Event{Node: "n", Boot: "b"})
		for range 100 {
			l.Add(history.Event{Name: history.Offered})
		}
		time.Sleep(time.Second)
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		if es, torn, err := readAll(&d.got); len(es) != 102 || torn != 0 || err != nil {
			t.Errorf("read %d events, %d torn, %v; want 102 and none", len(es), torn, err)
		}
	})
}

func TestCloseReportsUnwrittenEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := history.New(&disk{fail: 1 << 30}, history.Event{Node: "n", Boot: "b"})
		l.Add(history.Event{Name: history.Offered})
		if err := l.Close(); err == nil || !strings.Contains(err.Error(), "no space left") {
			t.Errorf("Close = %v, want the error of the disk", err)
		}
	})
}

func TestAddBlocksOnlyWhenTooManyEventsArePending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &disk{hold: make(chan struct{})}
		l := history.New(d, history.Event{Node: "n", Boot: "b"})
		synctest.Wait() // history.Booted is being written
		for range history.MaxPending {
			l.Add(history.Event{Name: history.Offered})
		}
		added := false
		go func() { l.Add(history.Event{Name: history.Ended}); added = true }()
		synctest.Wait()
		if added {
			t.Errorf("Add returned with %d pending events", history.MaxPending)
		}
		close(d.hold)
		synctest.Wait()
		if !added {
			t.Error("Add blocks although the disk has written all events")
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		if es, _, err := readAll(&d.got); len(es) != history.MaxPending+3 || err != nil {
			t.Errorf("read %d events, %v; want %d", len(es), err, history.MaxPending+3)
		}
	})
}

func TestNilLogDoesNotAllocate(t *testing.T) {
	suite.LimitsAllocations(t)

	var l *history.Log
	if n := testing.AllocsPerRun(100, func() { addOne(l) }); n != 0 {
		t.Errorf("Add to a nil history.Log allocates %v times", n)
	}
	if l.On() || l.Close() != nil {
		t.Error("a nil history.Log is on, or Close fails")
	}
}

func TestOpenOfADirectoryFails(t *testing.T) {
	if l, err := history.Open(t.TempDir(), quiet(), history.Event{Node: "n", Boot: "b"}); err == nil {
		l.Close()
		t.Error("Open of a directory succeeded")
	}
}

var benchTask = tasks.ID{1, 2, 3}

func addOne(l *history.Log) {
	l.Add(history.Event{Name: history.Offered, Task: benchTask, N: 3, Worker: "mfrggzdfmztwq2lkmfrggzdfmztwq2lkmfrggzdfmztwq2lkabcd"})
}

func BenchmarkAdd(b *testing.B) {
	b.Run("off", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			addOne(nil)
		}
	})
	b.Run("on", func(b *testing.B) {
		l := openTest(b, filepath.Join(b.TempDir(), "h"), "b")
		b.ReportAllocs()
		for b.Loop() {
			addOne(l)
		}
		b.StopTimer()
		l.Close()
	})
}

func BenchmarkRead(b *testing.B) {
	d := &disk{}
	l := history.New(d, history.Event{Node: "mfrggzdfmztwq2lkmfrggzdfmztwq2lkmfrggzdfmztwq2lkabcd", Boot: "abcdefgh"})
	const n = 10_000
	for range n {
		addOne(l)
	}
	l.Close()
	b.SetBytes(int64(d.got.Len()))
	b.ReportAllocs()
	for b.Loop() {
		if es, _, err := readAll(bytes.NewReader(d.got.Bytes())); err != nil || len(es) != n+2 {
			b.Fatal(fmt.Sprint(len(es), err))
		}
	}
}
