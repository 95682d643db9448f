//go:build integration

package main

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
)

// shop is a service with a database in memory.
type shop struct {
	*service
	cluster *agenttest.Cluster
	day     string // yesterday
	reads   atomic.Int32
	down    atomic.Bool
}

func newShop(t *testing.T) *shop {
	s := &shop{day: time.Now().AddDate(0, 0, -1).Format(time.DateOnly)}
	sales := func() ([][]string, error) {
		if s.down.Load() {
			return nil, errors.New("the database is down")
		}
		s.reads.Add(1)
		return [][]string{{"ann", s.day, "100"}, {"bob", s.day, "7"}, {"ann", s.day, "250"}, {"ann", "1999-01-01", "1"}}, nil
	}
	s.cluster = agenttest.New(t, 1, agenttest.KeepState(t), func(_ int, a *agent.Agent) {
		var err error
		if s.service, err = newService(a, sales); err != nil {
			t.Fatal(err)
		}
	})
	return s
}

func (s *shop) request(method, path, password string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, path, nil)
	r.SetBasicAuth("", password)
	s.handler("sesame").ServeHTTP(w, r)
	return w
}

func (s *shop) want(t *testing.T, method, path string, status int, text string) (location string) {
	t.Helper()
	w := s.request(method, path, "sesame")
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		t.Fatalf("%s %s = %d %.300q, want %d with %q", method, path, w.Code, w.Body, status, text)
	}
	return w.Header().Get("Location")
}

// ask orders the report of yesterday, and returns its path.
func (s *shop) ask(t *testing.T, customer string) string {
	t.Helper()
	defer time.Sleep(time.Second) // the job runs, unless the database is down
	return s.want(t, "POST", "/reports?customer="+customer+"&day="+s.day, http.StatusSeeOther, "")
}

func TestReportSurvivesKillAndIsMadeOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.down.Store(true)
		path := s.ask(t, "ann")
		s.want(t, "GET", path, http.StatusAccepted, "not ready")
		s.cluster.Kill(1)
		s.down.Store(false)
		s.cluster.Restart(t, 1)
		time.Sleep(time.Minute)
		s.want(t, "GET", path, http.StatusOK, `{"Sales":2,"Cents":350}`)
		if again := s.ask(t, "ann"); again != path || s.reads.Load() != 1 {
			t.Errorf("the second order = %s after %d reads, want %s after 1", again, s.reads.Load(), path)
		}
	})
}

func TestScheduleOrdersReportsOfYesterday(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		for range 2 { // as main does at each start
			if _, err := agent.Every(t.Context(), s.agent, "daily", "1m", s.daily, struct{}{}, tasks.JobOptions{}); err != nil {
				t.Fatal(err)
			}
			s.cluster.Kill(1)
			s.cluster.Restart(t, 1)
		}
		time.Sleep(90 * time.Second)
		before := s.reads.Load()
		time.Sleep(time.Minute)
		if got := s.reads.Load() - before; got != 1 {
			t.Errorf("%d reads in a later minute, want 1: one schedule, and no report again", got)
		}
		s.down.Store(true) // so the reports must exist already
		s.want(t, "GET", s.ask(t, "ann"), http.StatusOK, `{"Sales":2,"Cents":350}`)
		s.want(t, "GET", s.ask(t, "bob"), http.StatusOK, `{"Sales":1,"Cents":7}`)
	})
}

func TestBadRequestsGetTheirStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		s.want(t, "GET", s.ask(t, "eve"), http.StatusNotFound, "no sales")
		s.want(t, "GET", "/reports/nonsense", http.StatusNotFound, "")
		id, _ := tasks.ParseID(strings.TrimPrefix(s.ask(t, "ann"), "/reports/"))
		s.want(t, "GET", "/reports/"+taskid.Plus(id, 1000).String(), http.StatusNotFound, "")
		s.want(t, "POST", "/reports?customer=ann&day=2100-01-01", http.StatusBadRequest, "past date")
	})
}

func TestPageIsBehindLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t)
		for path, text := range map[string]string{"/jobs/": "<html", "/jobs/v1/members": `"n1"`} {
			s.want(t, "GET", path, http.StatusOK, text)
			if w := s.request("GET", path, "wrong"); w.Code != http.StatusUnauthorized {
				t.Errorf("GET %s with a wrong password = %d, want 401", path, w.Code)
			}
		}
	})
}
