//go:build integration

package scenarios

import (
	"bufio"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/internal/duplex"
	"github.com/scagent/scagent/agent/internal/session"
	"github.com/scagent/scagent/agent/port"
	"github.com/scagent/scagent/tasks"
)

// bySession returns the door of a session for an unknown task. The caller got in if the worker looks for that task.
func bySession(wish string, certificate bool) func(*testing.T, *host, *caller) bool {
	body := fmt.Sprintf(`{"task":%q,%s}`, tasks.ID{1}, wish)

	return func(t *testing.T, h *host, c *caller) bool {
		req, err := http.NewRequest("POST", "https://"+h.addr+session.Path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		duplex.SetUpgrade(req.Header)
		if c.secret != nil && !certificate {
			req.Header.Set("Authorization", c.secret.SignRequest("POST", session.Path, []byte(body), time.Now()))
		}

		conn, err := c.connect(t, h, port.SortHTTP, certificate)
		if err != nil {
			return false
		}
		defer conn.Close()

		req.Write(conn) // after an error there is no answer
		res, err := http.ReadResponse(bufio.NewReader(conn), req)
		if err != nil {
			return false
		}

		switch res.StatusCode {
		case http.StatusSwitchingProtocols, http.StatusConflict:
			return true
		case http.StatusUnauthorized, http.StatusForbidden:
		default:
			t.Errorf("POST %s: %s, want 101, 409, 401 or 403", session.Path, res.Status)
		}
		return false
	}
}
