package delivery

import (
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
)

// forger answers each request with the same bytes.
type forger struct{ Source }

func (forger) GetBlob(context.Context, string) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader("forged")), nil
}

func TestTempFileWithAnotherHashIsNotWritten(t *testing.T) {
	w := newReceiver(t, Config{Agent: forger{}, Dir: t.TempDir(), Only: []string{"*"}, Job: Job{Submitted: &api.Submitted{}}})
	result := &api.TaskStatus{Temp: []api.OutputStatus{{Name: "part", Mode: 0o644, Size: 6, Blob: strings.Repeat("0", 64)}}}

	_, err := w.ReceiveResult(t.Context(), &api.StreamEvent{Result: result})

	if written, _ := os.ReadDir(w.cfg.Dir); !errors.Is(err, errOtherContents) || len(written) > 0 {
		t.Errorf("ReceiveResult = %v, and writes %v; want an error and no file", err, written)
	}
}

func TestPatternSelectsTheFilesBelowADirectory(t *testing.T) {
	for pattern, want := range map[string]bool{"d": true, "d/": true, "d/e*": true, "e": false, ".*": false} {
		w := newReceiver(t, Config{Only: []string{pattern}})
		if got := w.wants("d/e/f"); got != want {
			t.Errorf("%q selects d/e/f: %v, want %v", pattern, got, want)
		}
	}
}
