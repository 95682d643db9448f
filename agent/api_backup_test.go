package agent_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/backup"
	"github.com/scagent/scagent/agent/client"
)

// backupCaller is a connection over the socket, of the agent's user if it is true.
type backupCaller bool

func (backupCaller) User() string      { return "ann" }
func (u backupCaller) OwnsAgent() bool { return bool(u) }

func TestAgentStartsFromBackupOfItsOwner(t *testing.T) {
	dir := t.TempDir()
	inKeptPool(t, 1, func(t *testing.T, p *keptPool) {
		get := func(caller schema.Caller) *httptest.ResponseRecorder {
			answer := httptest.NewRecorder()
			request := httptest.NewRequestWithContext(schema.WithUser(t.Context(), caller), "GET", "/v1/backup", nil)
			p.Agent(1).APIHandler().ServeHTTP(answer, request)
			return answer
		}

		for _, caller := range []schema.Caller{nil, backupCaller(false)} {
			if got := get(caller).Code; got != http.StatusForbidden {
				t.Errorf("backup for the caller %v = %d, want 403", caller, got)
			}
		}

		job, err := p.submitNap()
		if err != nil {
			t.Fatal(err)
		}
		dir = t.TempDir()
		if err := backup.Unpack(get(backupCaller(true)).Body, dir); err != nil {
			t.Fatal(err)
		}

		p.Kill(1)
		p.Restart(t, 1)
		time.Sleep(time.Minute)

		c := client.ForHandler(p.Agent(1).APIHandler())
		defer c.Close()
		if run, err := c.Run(t.Context(), job.Run); err != nil || run.Done != 1 {
			t.Errorf("the restored job is %+v, %v; want it done", run, err)
		}
	}, func(_ int, cfg *agent.Config) { cfg.StateDir = dir })
}
