package server_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/test/harness/apitest"
)

// remover is a Backend that removes members.
type remover struct {
	*apitest.Backend
	err error
}

func (r *remover) ForceLeave(node string) (api.Member, error) {
	return api.Member{ID: "x1", Name: node, Status: "failed"}, r.err
}

func TestForceLeaveAnswers(t *testing.T) {
	b := &remover{Backend: apitest.New(t, nil)}
	for _, c := range []struct {
		name, body string
		err        error
		status     int
		want       string
	}{
		{"a member that failed", `{"member":"n2"}`, nil, 200, `"name":"n2"`},
		{"none named", `{}`, nil, 400, "member is missing"},
		{"unknown", `{"member":"n2"}`, fmt.Errorf("%w: n2", membership.ErrUnknownMember), 404, `"code":"no_member"`},
		{"alive", `{"member":"n2"}`, fmt.Errorf("n2: %w", membership.ErrPresent), 409, `"code":"member_alive"`},
		{"several", `{"member":"n2"}`, fmt.Errorf("%w: n2; use a, b", membership.ErrAmbiguous), 409, `"code":"several_members"`},
		{"not in the pool", `{"member":"n2"}`, membership.ErrNotRunning, 503, `"code":"closing"`},
	} {
		b.err = c.err
		r := httptest.NewRequest(http.MethodPost, "/v1/force-leave", strings.NewReader(c.body))
		r.Host = "scagent"
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		server.NewHandler(b, server.Options{}).ServeHTTP(w, r)
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: %d %s, want %d with %s", c.name, w.Code, w.Body, c.status, c.want)
		}
	}
}
