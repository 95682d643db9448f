package agentlab

import (
	"net/http"
	"net/http/httptest"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/backup"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
)

// BackupCaller simulates a client on the agent's socket. If it is true, the client is the user who
// owns the agent.
type BackupCaller bool

func (BackupCaller) User() string { return "ann" }

func (u BackupCaller) OwnsAgent() bool { return bool(u) }

// BackUp writes a backup of n1 to dir.
func (p *KeptPool) BackUp(dir string) {
	answer := httptest.NewRecorder()
	request := httptest.NewRequestWithContext(api.WithUser(p.T.Context(), BackupCaller(true)), "GET", "/v1/backup", nil)
	p.Agent(1).APIHandler().ServeHTTP(answer, request)

	if err := backup.Unpack(answer.Body, dir); err != nil {
		p.T.Fatal(err)
	}
}

// StartsOf returns how often the function nap has started with the given input.
func (p *KeptPool) StartsOf(input int) int {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return p.Started[input]
}

// socketUser stands for the credentials of a socket.
type socketUser string

func (u socketUser) User() string { return string(u) }

// ClientOf returns a client of a user on host i.
func (p *KeptPool) ClientOf(user string, i int) *client.Client {
	h := p.Agent(i).APIHandler()
	c := client.ForHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.ServeHTTP(w, r.WithContext(api.WithUser(r.Context(), socketUser(user))))
	}))
	p.T.Cleanup(c.Close)
	return c
}

// SubmitList submits n detached tasks with the same input.
func (p *KeptPool) SubmitList(c *client.Client, r api.BatchRequest, input, n int) tasks.ID {
	p.T.Helper()
	s, err := c.HandOver(p.T.Context(), r, func(send func(any) error) (err error) {
		for i := 0; i < n && err == nil; i++ {
			err = send(&api.BatchTask{TaskSpec: NapTask(input)})
		}
		return err
	})
	if err != nil {
		p.T.Fatal(err)
	}
	return s.Run
}

func (p *KeptPool) SubmitSingle(c *client.Client, input int) tasks.ID {
	p.T.Helper()
	s, err := c.Submit(p.T.Context(), api.SubmitRequest{Task: NapTask(input)})
	if err != nil {
		p.T.Fatal(err)
	}
	return s.Run
}
