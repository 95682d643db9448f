package server

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/tasks"
)

// oneFile is a backend whose contents are all one file.
type oneFile struct {
	Backend
	path string
}

func (b oneFile) OpenBlob(string) (io.ReadSeekCloser, int64, error) {
	f, err := os.Open(b.path)
	return f, 0, err
}

// fileOwner is a transport to a node that answers each request with a file.
type fileOwner struct {
	h    *handler
	sent int
}

func (o *fileOwner) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	r.SetPathValue("hash", strings.Repeat("a", 64))
	err := o.h.getBlob(w, r)
	o.sent = w.Body.Len()
	return w.Result(), err
}

func TestFileOfAnotherAgentTravelsCompressed(t *testing.T) {
	text := bytes.Repeat([]byte("a line of a log\n"), 4000)
	path := filepath.Join(t.TempDir(), "log")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}

	owner := &fileOwner{h: &handler{b: oneFile{path: path}}}
	o := &Owners{
		Transport: owner,
		WhilePresent: func(ctx context.Context, _ string) (context.Context, context.CancelFunc) {
			return context.WithCancel(ctx)
		},
	}

	r := httptest.NewRequest(http.MethodGet, "/v1/tasks/ID/files/HASH", nil)
	r.Header.Set("Range", "bytes=5-")
	w := httptest.NewRecorder()
	var id tasks.ID
	if err := o.Ask(w, r, []string{"owner"}, id); err != nil {
		t.Fatal(err)
	}

	got, _ := io.ReadAll(w.Body)
	if w.Code != http.StatusPartialContent || !bytes.Equal(got, text[5:]) {
		t.Errorf("the client got the status %d and %d bytes, want %d plain ones", w.Code, len(got), len(text)-5)
	}
	if owner.sent > len(text)/10 {
		t.Errorf("the owner sent %d bytes for %d", owner.sent, len(text))
	}
}
