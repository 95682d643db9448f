package jobs

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/scagent/scagent/tasks/store/blob"
)

type answerFunc func(*http.Request) (*http.Response, error)

func (f answerFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestSenderRepeatsSubmissionOnlyIfItsConnectionBroke(t *testing.T) {
	for name, c := range map[string]struct {
		status     int
		bodyErr    error
		isRepeated bool
	}{
		"gossip reports the sender as failed": {http.StatusOK, context.Canceled, true},
		"connection is closed":                {http.StatusOK, io.ErrUnexpectedEOF, true},
		"connection is reset":                 {http.StatusOK, &net.OpError{Op: "read", Err: syscall.ECONNRESET}, true},
		"file is damaged":                     {http.StatusOK, io.EOF, false},
		"sender lacks the file":               {http.StatusNotFound, io.EOF, false},
	} {
		t.Run(name, func(t *testing.T) {
			store, err := blob.Open(blob.Config{Dir: t.TempDir()})
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()

			answer := func(*http.Request) (*http.Response, error) {
				return &http.Response{StatusCode: c.status, ContentLength: 100, Body: io.NopCloser(iotest.ErrReader(c.bodyErr))}, nil
			}
			s := &sender{node: "laptop", blobs: store, peers: Peers{Transport: answerFunc(answer)}}

			err = s.copyBlob(t.Context(), strings.Repeat("a", 64), blob.Kin{})
			if err == nil || isLeaderLost(err) != c.isRepeated {
				t.Errorf("copyBlob = %v; want an error, and a repetition: %v", err, c.isRepeated)
			}
		})
	}
}
