//go:build integration

package scenarios

import (
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/tasks"
)

func TestCancelAllFailsWhileJobsOfKeepersAreNotListed(t *testing.T) {
	t.Parallel()
	addr := cmdtest.KeptAgent(t, &cmdtest.FakeKeepers{Reports: []api.Keepers{cmdtest.NoMajority}}, nil)
	cmdtest.NewConsole("").Want(t, []string{"cancel", "-addr", addr, "-all"}, 1, "", "scagent: error: nothing was cancelled: no majority; start pi\n")
}

func TestKeepListsWaitsAndAsks(t *testing.T) {
	t.Parallel()
	copying := api.Keepers{Majority: true, Running: true, Keepers: []api.Keeper{{Name: "nas", State: "joining", Lacks: "3 files"}}}
	day, hour := cmdtest.OneKeeper, cmdtest.OneKeeper
	day.Retention = api.KeeperRetention{Seconds: 86400, Tasks: 9, Bytes: 1 << 30}
	hour.Retention = api.KeeperRetention{Seconds: 3600, Tasks: 9, Bytes: 1 << 30}
	recovered := []api.Keepers{cmdtest.NoMajority, cmdtest.OneKeeper}
	for _, c := range []struct {
		name, line, typed string
		reports           []api.Keepers
		status, changes   int
		out, err          string // parts of them
	}{
		{"no keepers", "", "", []api.Keepers{{}}, 0, 0, "", "has no keepers"},
		{"problem", "", "", []api.Keepers{cmdtest.NoMajority}, 1, 0, "pi    away      2026-05-04 12:00:00  an answer\n", "no majority; start pi"},
		{"json", "-json", "", []api.Keepers{cmdtest.OneKeeper}, 0, 0, `"majority":true`, ""},
		{"waits for the copy", "nas", "", []api.Keepers{{}, copying, cmdtest.OneKeeper}, 0, 1, "nas   leader  -      nothing\n", "nas has the only copy"},
		{"limit of the wait", "-wait 1ms nas", "", []api.Keepers{copying}, 1, 1, "3 files", "still aren't ready after 1ms"},
		{"retention", "", "", []api.Keepers{day}, 0, 0, "", "for 24h, up to 9 tasks and 1.0 GiB\n"},
		{"changed retention", "-q nas", "", []api.Keepers{day, hour}, 0, 1, "", "1h, up to 9 tasks and 1.0 GiB\nscagent: note: the previous limits were 24h"},
		{"none", "-none", "", []api.Keepers{cmdtest.OneKeeper, {}}, 0, 1, "", "has no keepers"},
		{"none and names", "-none nas", "", []api.Keepers{cmdtest.OneKeeper}, 2, 0, "", "use only one of -none, -recover and a list of hosts"},
		{"recover without a terminal", "-recover", "", recovered, 1, 0, "", "add -yes"},
		{"recover with -yes", "-recover -yes", "", recovered, 0, 1, "leader", "nas doesn't have (its last entry is 71)"},
		{"recover confirmed", "-recover", "y\n", recovered, 0, 1, "leader", "Continue with this host as the only keeper? [y/N]"},
		{"recover declined", "-recover", "n\n", recovered, 1, 0, "", "nothing was changed"},
		{"recover with a majority", "-recover -yes", "", []api.Keepers{cmdtest.OneKeeper}, 1, 0, "", "nothing to recover"},
		{"recover on another host", "-recover -yes", "", []api.Keepers{{}}, 1, 0, "", "isn't a keeper"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, e := &cmdtest.FakeKeepers{Reports: c.reports}, cmdtest.NewConsole(c.typed)
			e.InTerminal = c.typed != ""
			status := command.Run(&e.Env, append([]string{"keep", "-addr", cmdtest.KeptAgent(t, f, nil)}, strings.Fields(c.line)...))
			if status != c.status || len(f.Requests) != c.changes || !strings.Contains(e.Out.String(), c.out) || !strings.Contains(e.Err.String(), c.err) {
				t.Errorf("keep %s = %d with requests %v\n%s%s\nwant %d, %d requests, %q and %q", c.line, status, f.Requests, &e.Out, &e.Err, c.status, c.changes, c.out, c.err)
			}
		})
	}
}

func TestListsShowKeepers(t *testing.T) {
	t.Parallel()
	addr := cmdtest.KeptAgent(t, &cmdtest.FakeKeepers{Reports: []api.Keepers{cmdtest.NoMajority}}, map[string]any{"/v1/members": []api.Member{{Name: "nas", Keeper: true}}})
	const want = "scagent: warning: no majority; start pi\nscagent: note: keepers: nas (follower, lacks a leader), pi (away, not responding)\n"
	for _, command := range []string{"members", "tasks"} {
		e := cmdtest.NewConsole("")
		if status := cmdtest.Run(&e.Env, []string{command, "-addr", addr}); status != 0 || !strings.HasSuffix(e.Err.String(), want) {
			t.Errorf("%s = %d, %q; want %q", command, status, &e.Err, want)
		}
	}
}

func TestDetachSaysWhichHostMustStayOn(t *testing.T) {
	t.Parallel()
	here := cmdtest.KeptAgent(t, nil, nil)
	kept := cmdtest.KeptAgent(t, nil, map[string]any{"/v1/tasks": api.Submitted{Run: tasks.ID{1}, From: "id-nas"}})
	for _, c := range []struct {
		addr, flag string
		said       bool
	}{{here, "-keep=here", true}, {here, "-q", false}, {kept, "-q=false", false}} {
		e := cmdtest.NewConsole("")
		status := command.Run(&e.Env, []string{"submit", "-addr", c.addr, "-detach", "-checkpoint", "state", c.flag, "true"})
		if said := strings.HasPrefix(e.Err.String(), "scagent: note: nas stores this job, and must stay on"); status != 0 || said != c.said {
			t.Errorf("submit %s = %d, %q; want the message: %v", c.flag, status, &e.Err, c.said)
		}
	}
}

func TestKeepNamesJobsThatStayOnThisHost(t *testing.T) {
	t.Parallel()
	schedule, job, kept := tasks.ID{1, 15: 1}, tasks.ID{1, 15: 2}, tasks.ID{2, 15: 3}
	elsewhere := []api.RunSummary{{Run: kept}, {Run: tasks.ID{1}, FinishedAt: &api.Time{Time: time.Now()}}}
	here := append([]api.RunSummary{{Run: schedule, Wait: &tasks.Wait{Code: tasks.WaitSchedule, Schedule: &tasks.ScheduleState{Every: "1h"}}}, {Run: job}}, elsewhere...)

	for want, runs := range map[string][]api.RunSummary{
		"1 schedule (" + schedule.Short() + ") and 1 unfinished job (" + job.Short() + ") stay on laptop and still need that host\n" +
			"scagent: hint: to move a job to the keepers, cancel it and submit it again\n": here,
		"to survive the loss of any one host, choose three keepers\n": elsewhere,
	} {
		fixed := map[string]any{"/v1/info": api.Info{ID: schedule.Owner(), Name: "laptop"}, "/v1/runs": runs}
		addr := cmdtest.KeptAgent(t, &cmdtest.FakeKeepers{Reports: []api.Keepers{cmdtest.OneKeeper}}, fixed)

		e := cmdtest.NewConsole("")
		if status := command.Run(&e.Env, []string{"keep", "-addr", addr, "nas"}); status != 0 || !strings.HasSuffix(e.Err.String(), want) {
			t.Errorf("keep nas = %d, %q; want the ending %q", status, &e.Err, want)
		}
	}
}
