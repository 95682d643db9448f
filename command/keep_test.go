package command

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/apitest"
)

// fakeKeepers gives its reports in turn, and repeats the last.
type fakeKeepers struct {
	mu       sync.Mutex
	reports  []api.Keepers
	requests []api.KeepRequest
}

func (f *fakeKeepers) Keepers(context.Context) api.Keepers {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := f.reports[0]
	if len(f.reports) > 1 {
		f.reports = f.reports[1:]
	}
	return k
}

func (f *fakeKeepers) Keep(_ context.Context, r api.KeepRequest) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests = append(f.requests, r)
	return nil
}

// keptAgent returns the address of the agent nas. It answers the GET requests in fixed with their values.
func keptAgent(t *testing.T, f *fakeKeepers, fixed map[string]any) string {
	b := apitest.New(t, script)
	b.Self = api.Info{ID: "id-nas", Name: "nas"}
	h := api.NewHandler(b, api.Options{Keeping: f})
	return serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if v, ok := fixed[r.URL.Path]; ok {
			w.Header().Set("Content-Type", "application/json")
			json.NewEncoder(w).Encode(v)
			return
		}
		h.ServeHTTP(w, r)
	}))
}

var (
	oneKeeper  = api.Keepers{Majority: true, Running: true, Keepers: []api.Keeper{{ID: "id-nas", Name: "nas", State: "leader"}}}
	noMajority = api.Keepers{Problem: "no majority; start pi", Keepers: []api.Keeper{
		{ID: "id-nas", Name: "nas", State: "follower", Lacks: "a leader", LastEntry: 71},
		{ID: "id-pi", Name: "pi", State: "away", Lacks: "an answer", Since: &api.Time{Time: time.Date(2026, 5, 4, 12, 0, 0, 0, time.Local)}},
	}}
)

func TestCancelAllFailsWhileJobsOfKeepersAreNotListed(t *testing.T) {
	addr := keptAgent(t, &fakeKeepers{reports: []api.Keepers{noMajority}}, nil)
	newConsole("").want(t, []string{"cancel", "-addr", addr, "-all"}, 1, "", "scagent: nothing was cancelled: no majority; start pi\n")
}

func TestKeepListsWaitsAndAsks(t *testing.T) {
	copying := api.Keepers{Majority: true, Running: true, Keepers: []api.Keeper{{Name: "nas", State: "joining", Lacks: "3 files"}}}
	recovered := []api.Keepers{noMajority, oneKeeper}
	for _, c := range []struct {
		name, line, typed string
		reports           []api.Keepers
		status, changes   int
		out, err          string // parts of them
	}{
		{"no keepers", "", "", []api.Keepers{{}}, 0, 0, "", "has no keepers"},
		{"problem", "", "", []api.Keepers{noMajority}, 1, 0, "pi    away      2026-05-04 12:00:00  an answer\n", "no majority; start pi"},
		{"json", "-json", "", []api.Keepers{oneKeeper}, 0, 0, `"majority":true`, ""},
		{"waits for the copy", "nas", "", []api.Keepers{{}, copying, oneKeeper}, 0, 1, "nas   leader  -      nothing\n", "there is one copy"},
		{"limit of the wait", "-wait 1ms nas", "", []api.Keepers{copying}, 1, 1, "3 files", "not complete after 1ms"},
		{"none", "-none", "", []api.Keepers{oneKeeper, {}}, 0, 1, "", "has no keepers"},
		{"none and names", "-none nas", "", []api.Keepers{oneKeeper}, 2, 0, "", "exclude each other"},
		{"recover without a terminal", "-recover", "", recovered, 1, 0, "", "add: -yes"},
		{"recover with -yes", "-recover -yes", "", recovered, 0, 1, "leader", "last entry of nas is 71"},
		{"recover confirmed", "-recover", "y\n", recovered, 0, 1, "leader", "Go on alone? [y/N]"},
		{"recover declined", "-recover", "n\n", recovered, 1, 0, "", "nothing was changed"},
		{"recover with a majority", "-recover -yes", "", []api.Keepers{oneKeeper}, 1, 0, "", "nothing to recover"},
		{"recover on another host", "-recover -yes", "", []api.Keepers{{}}, 1, 0, "", "no keeper"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, e := &fakeKeepers{reports: c.reports}, newConsole(c.typed)
			e.InTerminal = c.typed != ""
			status := Run(&e.Env, append([]string{"keep", "-addr", keptAgent(t, f, nil)}, strings.Fields(c.line)...))
			if status != c.status || len(f.requests) != c.changes || !strings.Contains(e.out.String(), c.out) || !strings.Contains(e.err.String(), c.err) {
				t.Errorf("keep %s = %d with requests %v\n%s%s\nwant %d, %d requests, %q and %q", c.line, status, f.requests, &e.out, &e.err, c.status, c.changes, c.out, c.err)
			}
		})
	}
}

func TestListsShowKeepers(t *testing.T) {
	addr := keptAgent(t, &fakeKeepers{reports: []api.Keepers{noMajority}}, map[string]any{"/v1/members": []api.Member{{Name: "nas", Keeper: true}}})
	const want = "scagent: no majority; start pi; keepers: nas (follower, lacks a leader), pi (away, lacks an answer)\n"
	for _, command := range []string{"members", "tasks"} {
		e := newConsole("")
		if status := Run(&e.Env, []string{command, "-addr", addr}); status != 0 || !strings.HasSuffix(e.err.String(), want) {
			t.Errorf("%s = %d, %q; want %q", command, status, &e.err, want)
		}
	}
}

func TestDetachSaysWhichHostMustStayOn(t *testing.T) {
	here := keptAgent(t, nil, nil)
	kept := keptAgent(t, nil, map[string]any{"/v1/tasks": api.Submitted{Run: tasks.ID{1}, From: "id-nas"}})
	for _, c := range []struct {
		addr, flag string
		said       bool
	}{{here, "-keep=here", true}, {here, "-q", false}, {kept, "-q=false", false}} {
		e := newConsole("")
		status := Run(&e.Env, []string{"submit", "-addr", c.addr, "-detach", c.flag, "true"})
		if said := strings.HasPrefix(e.err.String(), "scagent: nas keeps the job and must stay on"); status != 0 || said != c.said {
			t.Errorf("submit %s = %d, %q; want the message: %v", c.flag, status, &e.err, c.said)
		}
	}
}

func TestKeepHereIsSent(t *testing.T) {
	o, err := parsed(mapFlags, []string{"-detach", "-keep", "here", "true"})
	if err != nil || o.batch().Options.Keep != api.KeepHere {
		t.Errorf("map -keep here: %v, %+v", err, o.batch().Options)
	}
	if _, err := parsed(submitFlags, []string{"-keep", "nas", "true"}); err == nil || !strings.HasSuffix(err.Error(), "want here") {
		t.Errorf("submit -keep nas: %v", err)
	}
}

func TestCancelAllLeavesJobsOfOtherHosts(t *testing.T) {
	runs := []api.RunSummary{{Run: tasks.ID{1}}, {Run: tasks.ID{2}, From: "id-nas"}, {Run: tasks.ID{3}, From: "id-pi"}}
	e := newConsole("")
	cl, err := e.connect(&common{addr: keptAgent(t, &fakeKeepers{reports: []api.Keepers{oneKeeper}}, map[string]any{"/v1/runs": runs})})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	want := []string{runs[0].Run.String(), runs[1].Run.String()}
	if got, err := openRuns(t.Context(), &e.Env, cl); err != nil || !slices.Equal(got, want) {
		t.Errorf("openRuns = %v, %v; want %v", got, err, want)
	}
}
