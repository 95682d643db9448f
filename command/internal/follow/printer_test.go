package follow

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

func TestSpoolUsesTemporaryFile(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	s := &Spool{}
	var want, got strings.Builder
	for i := range 1000 {
		stream := []string{Stdout, Stderr}[i%2]
		data := bytes.Repeat([]byte{byte(i)}, 5000)
		s.Add(stream, data)
		fmt.Fprintf(&want, "%s %x\n", stream, data)
	}
	if s.file == nil || len(s.mem) > maxUnspilledBytes {
		t.Fatalf("file %v, %d bytes in memory; want a file and at most %d", s.file, len(s.mem), maxUnspilledBytes)
	}
	for range 2 {
		got.Reset()
		s.replay(func(stream string, data []byte) { fmt.Fprintf(&got, "%s %x\n", stream, data) })
		if got.String() != want.String() {
			t.Fatalf("replay differs: %d bytes, want %d", got.Len(), want.Len())
		}
	}
	s.Close()
	if left, _ := filepath.Glob(filepath.Join(os.TempDir(), "*")); len(left) != 0 {
		t.Errorf("files are left: %v", left)
	}
}

func TestSpoolWithoutTemporaryDirectory(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "none"))
	s := &Spool{}
	for range 300 {
		s.Add(Stdout, make([]byte, 10_000))
	}
	n := 0
	s.replay(func(_ string, data []byte) { n += len(data) })
	if n != 3_000_000 {
		t.Errorf("replay gave %d bytes, want 3000000", n)
	}
}

func TestStreamsKeepTheirOrder(t *testing.T) {
	var log []string
	s := NewStreams(&cmdutil.Env{Stdout: cmdtest.WriteLog{Log: &log, Name: "1", Err: nil}, Stderr: cmdtest.WriteLog{Log: &log, Name: "2", Err: nil}})
	s.WriterOf(Stdout).WriteString("a")
	s.WriterOf(Stdout).WriteString("b")
	s.WriterOf(Stderr).WriteString("c")
	s.WriterOf(Stdout).WriteString("d")
	if err := s.Flush(); err != nil || strings.Join(log, " ") != "1ab 2c 1d" {
		t.Errorf("flush = %v, wrote %q", err, log)
	}
}

func TestStreamsReturnEarlierWriteError(t *testing.T) {
	var log []string
	s := NewStreams(&cmdutil.Env{Stdout: cmdtest.WriteLog{Log: &log, Name: "1", Err: syscall.EPIPE}, Stderr: cmdtest.WriteLog{Log: &log, Name: "2", Err: syscall.EPIPE}})
	s.WriterOf(Stderr).WriteString("a")
	if err := s.Flush(); err != nil {
		t.Errorf("flush with a closed stderr = %v, want nil", err)
	}
	s.WriterOf(Stdout).WriteString("b")
	s.WriterOf(Stderr).WriteString("c") // writes b
	if err := s.Flush(); !errors.Is(err, cmdutil.ErrClosed) {
		t.Errorf("flush = %v, want errClosed", err)
	}
}

func TestLabelsAreUniqueAndSafe(t *testing.T) {
	l := label.NewWorkers(&api.Submitted{Tasks: []api.SubmittedTask{{Worker: "n1"}, {}}})
	for _, c := range []struct {
		e         api.StreamEvent
		of, inDir string
	}{
		{api.StreamEvent{Index: 0}, "n1", "n1"},
		{api.StreamEvent{Index: 1}, "task 2", "task 2"},
		{api.StreamEvent{Index: 0, Worker: "n1", WorkerID: "aaaaaaaaaa"}, "n1", "n1"},
		{api.StreamEvent{Index: 1, Worker: "n1", WorkerID: "bbbbbbbbbb"}, "n1-bbbbbbbb", "n1-bbbbbbbb"},
		{api.StreamEvent{Index: 0, Worker: "n1", WorkerID: "aaaaaaaaaa"}, "n1", "n1"},
		{api.StreamEvent{Index: 1, Worker: "../x", WorkerID: "cccccccccc"}, "../x", "worker-cccccccc"},
		{api.StreamEvent{Index: 1, Worker: "a/b", WorkerID: "dddddddddd"}, "a/b", "worker-dddddddd"},
		{api.StreamEvent{Index: 1, Worker: "..", WorkerID: "e"}, "..", "worker-e"},
		{api.StreamEvent{Index: 1, Worker: "x\x1b[2J", WorkerID: "ffffffffff"}, `x\x1b[2J`, "worker-ffffffff"},
		{api.StreamEvent{Index: 7}, "task 8", "task 8"},
	} {
		if of, dir := l.ForEvent(&c.e), l.Directory(&c.e); of != c.of || dir != c.inDir {
			t.Errorf("%+v: label %q, directory %q; want %q, %q", c.e, of, dir, c.of, c.inDir)
		}
	}
}

func TestNamesAfterCarriageReturns(t *testing.T) {
	for line, want := range map[string]string{
		"a\n": "n: a\n", "\r50%\n": "\rn: 50%\n", "1%\r2%\r\n": "n: 1%\rn: 2%\r\n", "\r\n": "n: \r\n", "dos\r\n": "n: dos\r\n",
	} {
		con := cmdtest.NewConsole("")
		s := NewStreams(&con.Env)
		p := &LinePrinter{s: s, prefix: true, tasks: map[int]*partials{}}
		p.printOutput("n", 0, Stdout, []byte(line))
		s.Flush()
		if con.Out.String() != want {
			t.Errorf("%q is printed as %q, want %q", line, con.Out.String(), want)
		}
	}
}
