//go:build unix

package process_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks/exec/process"
)

func TestStdin(t *testing.T) {
	finishSoon(t)
	big := strings.Repeat("0123456789abcdef", 1<<17) // 2 MiB
	file := filepath.Join(t.TempDir(), "in")
	if err := os.WriteFile(file, []byte(big), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	unending, w := io.Pipe() // closed by Run when the program has exited
	defer w.Close()
	for _, c := range []struct {
		name, line string
		stdin      io.Reader
		want       string
	}{
		{"none", "cat; echo $?", nil, "0\n"},
		{"bytes", "cat", strings.NewReader("hello"), "hello"},
		{"large", "cat", strings.NewReader(big), big},
		{"file", "cat", f, big},
		{"not read", "exit 0", strings.NewReader(big), ""},
		{"unending", "echo out", unending, "out\n"},
		{"held by another", "sleep 300 <&0 & echo out", strings.NewReader(big), "out\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			within(t, func() {
				var out bytes.Buffer
				s := shell(t, c.line)
				s.Stdin, s.Stdout = c.stdin, &out
				if ex := mustRun(t, t.Context(), s); ex.Status != 0 || out.String() != c.want {
					t.Errorf("Run = %+v with %d bytes of output, want %d", ex, out.Len(), len(c.want))
				}
			})
		})
	}
}

func TestStreamsAreSeparateAndCounted(t *testing.T) {
	var out, errs bytes.Buffer
	s := shell(t, "printf out; printf error >&2")
	s.Stdout, s.Stderr = &out, &errs
	ex := mustRun(t, t.Context(), s)
	if out.String() != "out" || errs.String() != "error" || ex.StdoutBytes != 3 || ex.StderrBytes != 5 {
		t.Errorf("stdout %q (%d), stderr %q (%d)", out.String(), ex.StdoutBytes, errs.String(), ex.StderrBytes)
	}
}

func TestProgramMayCloseStdoutEarly(t *testing.T) {
	var out bytes.Buffer
	s := shell(t, "echo first; exec >&- 2>&-; sleep 0.1; exit 3")
	s.Stdout, s.Stderr = &out, &out
	if ex := mustRun(t, t.Context(), s); ex.Status != 3 || out.String() != "first\n" {
		t.Errorf("Run = %+v, %q", ex, out.String())
	}
}

// failing is a writer whose second Write fails.
type failing struct{ n int }

func (f *failing) Write(b []byte) (int, error) {
	if f.n++; f.n > 1 {
		return 0, errors.New("gone")
	}
	return len(b), nil
}

func TestProgramContinuesAfterWriteError(t *testing.T) {
	s := shell(t, "head -c 1000000 /dev/zero && exit 4")
	w := &failing{}
	s.Stdout = w
	ex := mustRun(t, t.Context(), s)
	if ex.Status != 4 || ex.StdoutBytes != 1000000 || w.n != 2 {
		t.Errorf("Run = %+v after %d writes, want status 4, 1000000 bytes, 2 writes", ex, w.n)
	}
}

// gate is a writer whose first Write blocks until open is closed.
type gate struct {
	waits chan struct{} // closed by the first Write
	open  chan struct{}
	once  sync.Once
	n     int64
	most  int
}

func (g *gate) Write(b []byte) (int, error) {
	g.once.Do(func() { close(g.waits); <-g.open })
	g.n += int64(len(b))
	g.most = max(g.most, len(b))
	return len(b), nil
}

func TestSlowReaderBlocksProgram(t *testing.T) {
	const size = 100_000_000
	g := &gate{waits: make(chan struct{}), open: make(chan struct{})}
	out := awaiting("\n")
	s := shell(t, fmt.Sprintf("echo $$ >&2; exec head -c %d /dev/zero", size))
	s.Stdout, s.Stderr = g, out
	within(t, func() {
		done := make(chan process.Exit)
		go func() { done <- mustRun(t, t.Context(), s) }()
		<-out.seen
		<-g.waits
		if _, err := os.Stat("/proc/self/io"); err == nil {
			awaitStalled(t, strings.TrimSpace(out.String()))
		}
		close(g.open)
		ex := <-done
		if ex.Status != 0 || g.n != size || ex.StdoutBytes != size {
			t.Errorf("Run = %+v, %d bytes came", ex, g.n)
		}
		if g.most > 64<<10 {
			t.Errorf("a Write had %d bytes; the buffer is 64 KiB", g.most)
		}
	})
}

// awaitStalled waits until the process blocks, and checks that it has written no more than fits
// into a pipe and a buffer.
func awaitStalled(t *testing.T, pid string) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); ; {
		stat, err := os.ReadFile("/proc/" + pid + "/stat")
		if err != nil {
			t.Fatal(err)
		}
		io, err := os.ReadFile("/proc/" + pid + "/io")
		if err != nil {
			t.Fatal(err)
		}
		var written int
		_, after, _ := strings.Cut(string(io), "wchar: ")
		fmt.Sscan(after, &written)
		if written > 1<<20 {
			t.Fatalf("the program has written %d bytes to a reader that is blocked", written)
		}
		if _, state, _ := strings.Cut(string(stat), ") "); strings.HasPrefix(state, "S") && written > 60<<10 {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the program has not blocked after 20 s: %s %s", stat, io)
		}
		time.Sleep(time.Millisecond)
	}
}
