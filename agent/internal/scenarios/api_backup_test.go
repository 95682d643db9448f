//go:build integration

package scenarios

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

func TestAgentStartsFromBackupOfItsOwner(t *testing.T) {
	dir := t.TempDir()
	agentlab.InKeptPool(t, 1, func(t *testing.T, p *agentlab.KeptPool) {
		get := func(caller api.Caller) *httptest.ResponseRecorder {
			answer := httptest.NewRecorder()
			request := httptest.NewRequestWithContext(api.WithUser(t.Context(), caller), "GET", "/v1/backup", nil)
			p.Agent(1).APIHandler().ServeHTTP(answer, request)
			return answer
		}

		for _, caller := range []api.Caller{nil, agentlab.BackupCaller(false)} {
			if got := get(caller).Code; got != http.StatusForbidden {
				t.Errorf("backup for the caller %v = %d, want 403", caller, got)
			}
		}

		job, err := p.SubmitNap()
		if err != nil {
			t.Fatal(err)
		}
		dir = t.TempDir()
		p.BackUp(dir)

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

func TestBackupHasJobsAndRepeatsNoSingleAttempt(t *testing.T) {
	const (
		large = iota - 1 // its value is a file
		repeatable
		single
		scheduled
	)

	for name, hasKeeper := range map[string]bool{"agent": false, "keeper": true} {
		dir := t.TempDir()
		test := func(t *testing.T, p *agentlab.KeptPool) {
			if hasKeeper {
				p.Keep("n1")
			}

			submit := func(input int, o api.OptionsSpec) tasks.ID {
				job, err := agentlab.ClientOf(t, p.Cluster, 1).Submit(t.Context(), api.SubmitRequest{Task: agentlab.NapTask(input), Options: o})
				if err != nil {
					t.Fatal(err)
				}
				return job.Run
			}
			one := 1
			ended := submit(large, api.OptionsSpec{})
			submit(repeatable, api.OptionsSpec{At: "+1m"})
			once := submit(single, api.OptionsSpec{At: "+1m", Attempts: &one})
			submit(scheduled, api.OptionsSpec{Every: "10m", Attempts: &one})
			time.Sleep(10 * time.Second)

			dir = t.TempDir()
			p.BackUp(dir)
			time.Sleep(11 * time.Minute)
			runsOfSchedule := p.StartsOf(scheduled)

			p.Kill(1)
			p.Restart(t, 1)
			if hasKeeper {
				if err := p.Agent(1).Keep(t.Context(), api.KeepRequest{Recover: true}); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Minute)

			// The hold outlasts the mark of the backup.
			p.Kill(1)
			p.Restart(t, 1)
			time.Sleep(time.Minute)

			jobs := p.Agent(1).Jobs()
			var value []byte
			for task := range jobs.Results(t.Context(), ended) {
				value = task.Result
			}
			if len(value) < 2*tasks.MaxValueBytes {
				t.Errorf("the unread value has %d bytes, want it whole", len(value))
			}

			got := []int{p.StartsOf(repeatable), p.StartsOf(single), p.StartsOf(scheduled)}
			if want := []int{2, 1, runsOfSchedule}; !slices.Equal(got, want) {
				t.Errorf("the jobs have started %v times, want %v", got, want)
			}
			if job, err := jobs.Get(t.Context(), once); err != nil || !strings.Contains(job.Tasks[0].Waits, "may have run after the backup") {
				t.Errorf("the single attempt is %+v, %v; want it held because of the backup", job, err)
			}

			if err := jobs.Change(t.Context(), once, tasks.Change{Hold: new(bool)}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Minute)

			got = []int{p.StartsOf(single), p.StartsOf(scheduled)}
			if want := []int{2, runsOfSchedule + 1}; !slices.Equal(got, want) {
				t.Errorf("the released job and the schedule have started %v times, want %v", got, want)
			}
		}

		t.Run(name, func(t *testing.T) {
			agentlab.InKeptPool(t, 1, test, func(_ int, cfg *agent.Config) { cfg.StateDir = dir })
		})
	}
}
