package server

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks/store/blob"
)

// served is a transport that calls a handler.
type served struct{ http.Handler }

func (s served) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w.Result(), nil
}

func TestPeersReturnErrorsOfOtherNodes(t *testing.T) {
	for _, c := range []struct {
		name    string
		handler http.Handler
		want    string
		is      error
	}{
		{"sentinel", Func(func(http.ResponseWriter, *http.Request) error { return blob.ErrNotFound }), blob.ErrNotFound.Error(), blob.ErrNotFound},
		{"plain text", http.NotFoundHandler(), "404 page not found", nil},
		{"no body", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGone) }), "410 Gone", nil},
	} {
		err := jobs.Peers{Transport: served{c.handler}}.Call(t.Context(), http.MethodGet, "node", "/", nil, func(io.Reader) error {
			t.Errorf("%s: the error was read as an answer", c.name)
			return nil
		})
		if err == nil || err.Error() != c.want || errors.Unwrap(err) != c.is {
			t.Errorf("%s: Call = %v; want %q, which wraps %v", c.name, err, c.want, c.is)
		}
	}
}
