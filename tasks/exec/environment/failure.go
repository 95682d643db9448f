package environment

import (
	"bytes"
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/dircache"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// failure is the error of a setup that has failed.
type failure struct {
	text    string        // one line
	timeout time.Duration // the time limit that the setup exceeded, or 0
	full    bool          // the setup ran out of disk space
}

func (f *failure) Error() string { return f.text }

// Is matches dircache.ErrFull if the setup ran out of disk space, which makes the cache free some.
func (f *failure) Is(target error) bool { return f.full && target == dircache.ErrFull }

// Outcome returns the outcome of the attempts that waited for the setup.
func (f *failure) Outcome() tasks.Outcome {
	return tasks.Outcome{Code: tasks.SetupFailed, Fault: tasks.FaultStart, Text: f.text}
}

var errDiskFull = &failure{text: "setup failed: the worker's disk is full; hint: free some space on the disk with its state directory", full: true}

func timedOut(after time.Duration, lastLine string) error {
	text := withLine("setup failed: timed out after "+after.String(), lastLine)
	return &failure{text: withAdvice(text, "hint: allow more time with -setup-timeout"), timeout: after}
}

// resultOf converts the outcome of a setup's program into an error, or nil if it succeeded. env is
// the program's environment, and img is nil if it ran on the host.
func resultOf(out tasks.Outcome, output *tail, img *image, env []string) error {
	switch {
	case out.Code == tasks.OK:
		return nil
	case out.Code == tasks.Busy:
		return outcomeError{out}
	case out.Code == tasks.Exit && !out.Cause.Is(tasks.CauseOutOfMemory):
		text := withLine(fmt.Sprintf("setup failed with exit %d", out.Exit), output.lastLine())
		advice := cmp.Or(img.adviceFor(out.Exit, output.bytes()), proxyAdvice(env, output.bytes()))
		return &failure{text: withAdvice(text, advice), full: output.namesFullDisk()}
	}
	return &failure{text: "setup failed: " + out.Text}
}

func withLine(text, line string) string {
	if line == "" {
		return text
	}
	return text + ": " + line
}

// outcomeError wraps, as an error, the outcome of a step that failed before the setup could run,
// or of a setup that failed because a file of its image couldn't be downloaded.
type outcomeError struct{ out tasks.Outcome }

func (e outcomeError) Error() string { return e.out.Text }

// Outcome returns the outcome of the attempts that waited for the step.
func (e outcomeError) Outcome() tasks.Outcome { return e.out }

// buildError is the error of a build, with the end of its output.
type buildError struct {
	error
	secrets map[string]string // the secret variables that the build ran with

	output []byte
	shown  atomic.Bool
}

func (e *buildError) Unwrap() error { return e.error }

// showOutput writes the build's output to a's standard error. Only the first call does so.
func (e *buildError) showOutput(a *execution.Attempt) {
	if wasShown := e.shown.Swap(true); !wasShown && a.Stderr != nil {
		a.Stderr.Write(e.output) // the worker's writer never fails
	}
}

// tailBytes is how much of the output of a setup is kept.
const tailBytes = 64 << 10

// tail keeps the end of both streams of a setup.
type tail struct {
	mu   sync.Mutex // guards data
	data []byte
}

func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.data = append(t.data, p...)
	if len(t.data) > 2*tailBytes {
		t.data = append(t.data[:0], t.data[len(t.data)-tailBytes:]...)
	}
	return len(p), nil
}

func (t *tail) bytes() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.data[max(0, len(t.data)-tailBytes):]
}

// lastLine returns the last line that is not blank.
func (t *tail) lastLine() string {
	text := bytes.TrimSpace(t.bytes())
	return phrase.Line(string(text[bytes.LastIndexAny(text, "\r\n")+1:]))
}

// namesFullDisk reports whether the output contains a "disk full" message. Checking the disk isn't
// enough, because installers remove their temporary files when they fail.
func (t *tail) namesFullDisk() bool {
	text := bytes.ToLower(t.bytes())
	return bytes.Contains(text, []byte("no space left on device")) || bytes.Contains(text, []byte("disk quota exceeded"))
}
