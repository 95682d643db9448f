package server

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/scagent/scagent/membership"
)

// A job of an unknown sender would belong to no host, and the member pool could not fetch its files.
func TestPoolIsNotReadyForUnknownSender(t *testing.T) {
	o := &Owners{Sender: func(*http.Request) (membership.Member, bool) { return membership.Member{}, false }}
	w := httptest.NewRecorder()
	o.PoolHandler(readyAgent{}, nil).ServeHTTP(w, httptest.NewRequest(http.MethodGet, PoolPrefix+"ready", nil))
	if w.Code != http.StatusServiceUnavailable {
		t.Errorf("status %d, want %d", w.Code, http.StatusServiceUnavailable)
	}
}

type readyAgent struct{ Backend }

func (readyAgent) Ready() bool { return true }
