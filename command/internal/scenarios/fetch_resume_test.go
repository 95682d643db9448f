//go:build integration

package scenarios

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
)

// leaderChange is an agent whose first answers on a path break off in the middle. The next request finds no leader.
type leaderChange struct {
	agent   http.Handler
	path    string // a part of it
	breaks  int
	forGood bool // no next leader comes
	old     bool // the agent ignores ranges

	mu     sync.Mutex
	away   bool
	ranges int // requests with a range
}

func (c *leaderChange) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.away && r.URL.Path != "/v1/info" { // the agent of this host answers that itself
		c.away = c.forGood
		w.WriteHeader(http.StatusServiceUnavailable)
		json.NewEncoder(w).Encode(api.ErrorBody{Error: &api.Error{Code: api.CodeOwnerAway, Message: "no leader"}})
		return
	}
	if r.Header.Get("Range") != "" {
		c.ranges++
	}
	if c.old {
		r.Header.Del("Range")
	}
	if c.breaks == 0 || !strings.Contains(r.URL.Path, c.path) {
		c.agent.ServeHTTP(w, r)
		return
	}

	c.breaks--
	c.away = true
	whole := httptest.NewRecorder()
	c.agent.ServeHTTP(whole, r)
	w.WriteHeader(whole.Code)
	w.Write(whole.Body.Bytes()[:whole.Body.Len()-10])
	http.NewResponseController(w).Flush()
	panic(http.ErrAbortHandler)
}

// fetchLabBehind returns a lab whose tasks are done, and whose commands go through c.
func fetchLabBehind(t *testing.T, c *leaderChange) *fetchLab {
	l := newFetchLab(t)
	l.release()
	l.done(2)
	l.call(0, "", "fetch", "-out-dir", "whole", l.run, "*.out")

	c.agent = server.NewHandler(l, server.Options{})
	l.addr = cmdtest.Serve(t, c)
	return l
}

func TestFetchContinuesWithNextLeader(t *testing.T) {
	for name, c := range map[string]*leaderChange{
		"in the list":               {path: "/events", breaks: 2},
		"in a file":                 {path: "/files/", breaks: 2},
		"in a file, without ranges": {path: "/files/", breaks: 2, old: true},
	} {
		t.Run(name, func(t *testing.T) {
			l := fetchLabBehind(t, c)
			l.call(0, "downloaded 2 files from 2 tasks\n", "fetch", l.run)

			for _, file := range []string{"a.out", "b.out"} {
				want, _ := os.ReadFile("whole/" + file)
				if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) {
					t.Errorf("%s has %d bytes, %v; want the %d of the task", file, len(got), err, len(want))
				}
			}

			c.mu.Lock()
			defer c.mu.Unlock()
			if c.path == "/files/" && c.ranges != 2 {
				t.Errorf("%d requests had a range, want one after each break", c.ranges)
			}
		})
	}
}

func TestFetchWithoutNextLeaderFailsAndKeepsFiles(t *testing.T) {
	c := &leaderChange{path: "/files/", breaks: 1, forGood: true}
	l := fetchLabBehind(t, c)

	e := cmdtest.NewConsole("")
	e.Patience = 10 * time.Millisecond
	status := command.Run(&e.Env, []string{"fetch", "-addr", l.addr, l.run})
	if said := e.Err.String(); status != 1 || strings.Count(said, "no leader") != 1 || !strings.Contains(said, "fetch them again later") {
		t.Errorf("fetch = %d, %q; want 1, with the reason once", status, said)
	}

	l.addr = cmdtest.Serve(t, c.agent)
	l.call(0, "downloaded 2 files from 2 tasks\n", "fetch", l.run)
}

func TestListWithoutJobsOfKeepersIsNotTakenForEmpty(t *testing.T) {
	t.Parallel()
	addr := cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Path != "/v1/runs" {
			w.Write([]byte("{}"))
			return
		}
		w.Header().Set(api.IncompleteHeader, "keepers")
		w.Write([]byte("[]"))
	}))

	for line, want := range map[string]string{"tasks": "omits the keepers' jobs", "cancel -all": "nothing was cancelled"} {
		e := cmdtest.NewConsole("")
		command.Run(&e.Env, append(strings.Fields(line), "-addr", addr))
		if said := e.Err.String(); !strings.Contains(said, want) || strings.Contains(said, "has no tasks") {
			t.Errorf("%s says %q, want %q", line, said, want)
		}
	}
}

func TestTasksSendsFiltersAndReportsMissingReplica(t *testing.T) {
	t.Parallel()
	addr := cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Path != "/v1/tasks" {
			w.Write([]byte("{}"))
			return
		}
		if q := r.URL.Query(); q.Get("function") != "charge" || q.Get("key") != "order-17" {
			t.Errorf("the query is %q, want the function and the key", r.URL.RawQuery)
		}
		w.Header().Set(api.IncompleteHeader, api.MissingReplicas)
		w.Write([]byte("[]"))
	}))

	e := cmdtest.NewConsole("")
	command.Run(&e.Env, []string{"tasks", "-function", "charge", "-key", "order-17", "-addr", addr})
	if said := e.Err.String(); !strings.Contains(said, "omits the jobs of a replica") || strings.Contains(said, "has no tasks") {
		t.Errorf("tasks says %q, want only a warning about the replica", said)
	}
}

func TestTasksSaysThatWorkerTokenHidesJobsOfKeepers(t *testing.T) {
	t.Parallel()
	addr := cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/runs":
			w.Write([]byte("[]"))
		case "/v1/keepers":
			w.WriteHeader(http.StatusForbidden)
			json.NewEncoder(w).Encode(api.ErrorBody{Error: &api.Error{Code: api.CodeWorkerToken, Message: "the token"}})
		default:
			w.Write([]byte("{}"))
		}
	}))

	e := cmdtest.NewConsole("")
	command.Run(&e.Env, []string{"tasks", "-addr", addr})
	if said := e.Err.String(); !strings.Contains(said, "the list omits the keepers' jobs: the token") {
		t.Errorf("tasks says %q, want the reason for the gap", said)
	}
}
