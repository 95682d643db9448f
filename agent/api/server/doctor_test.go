package server_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/test/harness/apitest"
)

// examined is an agent that records the addresses of a diagnosis.
type examined struct {
	*apitest.Backend
	addrs []string
}

func (e *examined) Diagnose(_ context.Context, addrs []string) (api.Diagnosis, error) {
	e.addrs = addrs
	return api.Diagnosis{Findings: []api.Finding{}, Checked: []string{}}, e.Fail
}

func TestDoctorReadsAddressHeader(t *testing.T) {
	b := &examined{}
	b.Backend = &apitest.Backend{}
	h := server.NewHandler(b, server.Options{})
	for _, c := range []struct {
		header string
		fail   error
		status int
		addrs  []string
	}{
		{"", nil, http.StatusOK, nil},
		{"10.0.0.5, [::1]:7", nil, http.StatusOK, []string{"10.0.0.5", "[::1]:7"}},
		{strings.Repeat("a,", 17), nil, http.StatusBadRequest, nil},
		{"?", errors.New("no host"), http.StatusBadRequest, []string{"?"}},
	} {
		b.addrs, b.Fail = nil, c.fail
		r := httptest.NewRequest(http.MethodGet, "/v1/doctor", nil)
		r.Header.Set(api.AddrsHeader, c.header)
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != c.status || !slices.Equal(b.addrs, c.addrs) {
			t.Errorf("with the header %.20q: status %d, asked about %q; want %d and %q", c.header, w.Code, b.addrs, c.status, c.addrs)
		}
	}
}
