package follow

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// printTwoAttempts prints two attempts with different output, and calls between after the first.
func printTwoAttempts(stdout, stderr io.Writer, between func()) error {
	s := NewStreams(&cmdutil.Env{Stdout: stdout, Stderr: stderr, Getenv: func(string) string { return "" }})
	p := NewPrinter(Format{IsExact: true}, s)

	p.Event("n1", &api.StreamEvent{Type: api.StreamOutput, Attempt: 1, Stream: Stdout, DataBase64: []byte("first attempt\n")})
	s.Flush()
	between()

	p.Event("n2", &api.StreamEvent{Type: api.StreamAgain, Attempt: 2})
	p.Event("n2", &api.StreamEvent{Type: api.StreamOutput, Attempt: 2, Stream: Stdout, DataBase64: []byte("second\n")})
	p.Event("n2", &api.StreamEvent{Type: api.StreamResult, Result: &api.TaskStatus{}})
	p.End()
	s.Flush()
	return s.MixedOutput()
}

func TestFileGetsOnlyTheLastAttempt(t *testing.T) {
	for _, c := range []struct {
		name, other, want string
		flag              int
		wantErr           error
	}{
		{name: "redirected", flag: os.O_TRUNC, want: "second\n"},
		{name: "appended", flag: os.O_APPEND, want: "old\nsecond\n"},
		{name: "shared", flag: os.O_APPEND, other: "other\n", want: "old\nfirst attempt\nother\nsecond\n", wantErr: ErrMixedOutput},
	} {
		name := filepath.Join(t.TempDir(), "out")
		os.WriteFile(name, []byte("old\n"), 0o600)
		f, err := os.OpenFile(name, os.O_RDWR|c.flag, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()

		err = printTwoAttempts(f, io.Discard, func() { f.WriteString(c.other) })
		if got, _ := os.ReadFile(name); string(got) != c.want || !errors.Is(err, c.wantErr) {
			t.Errorf("%s: the file has %q, with the error %v", c.name, got, err)
		}
	}
}

func TestLostAttemptIsReplacedAfterAFailedOne(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	s := NewStreams(&cmdutil.Env{Stdout: f, Stderr: io.Discard, Getenv: func(string) string { return "" }})
	p := NewPrinter(Format{IsExact: true, Retries: true}, s)
	for _, e := range []api.StreamEvent{
		{Type: api.StreamOutput, Attempt: 1, Stream: Stdout, DataBase64: []byte("failed\n")},
		{Type: api.StreamAgain, Attempt: 2, Failed: true},
		{Type: api.StreamOutput, Attempt: 2, Stream: Stdout, DataBase64: []byte("lost\n")},
		{Type: api.StreamAgain, Attempt: 3},
		{Type: api.StreamOutput, Attempt: 3, Stream: Stdout, DataBase64: []byte("done\n")},
	} {
		p.Event("n1", &e)
	}
	s.Flush()

	if got, _ := os.ReadFile(f.Name()); string(got) != "failed\ndone\n" || s.MixedOutput() != nil {
		t.Errorf("the file has %q, with the error %v", got, s.MixedOutput())
	}
}

func TestMixedOutputInAPipeIsAnErrorUnlessItIsALog(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()

	if err := printTwoAttempts(w, io.Discard, func() {}); !errors.Is(err, ErrMixedOutput) {
		t.Errorf("a pipe gives the error %v", err)
	}
	if err := printTwoAttempts(w, w, func() {}); err != nil {
		t.Errorf("a pipe that also gets standard error gives the error %v", err)
	}
}
