//go:build integration

package scenarios

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestRemoveListsAsksAndReports(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, line, typed string
		silent            bool // nas does not confirm
		status            int
		removes           bool
		says              []string
	}{
		{"no terminal", "laptop", "", false, 1, false, []string{"will be removed", "add -yes"}},
		{"declined", "laptop", "n\n", false, 1, false, []string{"[y/N]", "nothing was changed"}},
		{"confirmed", "laptop", "y\n", false, 0, true, []string{"or worker token on its return", "uses the new secret"}},
		{"yes", "-yes laptop", "", false, 0, true, []string{"job from laptop: backup\nscagent: hint: stop it with: scagent cancel"}},
		{"unconfirmed member", "-yes laptop", "", true, 1, true, []string{"haven't confirmed it: nas (disk full)"}},
		{"repeated", "gone", "", false, 0, true, []string{"you already removed laptop"}},
		{"warnings", "-yes laptop", "", false, 0, true, []string{"tv won't get the new secret, because it is known to nas", "only in its state directory: read-only", "invite it again"}},
		{"no host", "-yes", "", false, 2, false, []string{"missing host name or ID"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			applied := make(chan api.RemoveRequest, 1)
			remove := func(_ context.Context, r api.RemoveRequest) (api.Removal, error) {
				if !r.DryRun {
					applied <- r
				}
				problem := ""
				if c.silent {
					problem = "disk full"
				}
				return api.Removal{
					LeftOut: []api.KnownHost{{Name: "tv", KnownTo: "nas"}},
					Removed: []api.KnownHost{{ID: "id-laptop", Name: "laptop", RemovedBefore: c.line == "gone"}},
					Stay: []api.KnownHost{
						{ID: "id-nas", Name: "nas", Present: true, Updated: !r.DryRun && !c.silent, Problem: problem, FileProblem: "read-only"},
						{ID: "id-pi", Name: "pi"},
					},
				}, nil
			}
			h := server.NewHandler(hostRemover{apitest.New(t, cmdtest.Script), remove}, server.Options{})
			addr := cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path != "/v1/runs" {
					h.ServeHTTP(w, r)
					return
				}
				w.Header().Set("Content-Type", "application/json")
				json.NewEncoder(w).Encode([]api.RunSummary{{From: "id-laptop", Command: "backup"}, {From: "id-nas", Command: "unrelated"}})
			}))

			con := cmdtest.NewConsole(c.typed)
			con.InTerminal = c.typed != ""
			status := command.Run(&con.Env, append([]string{"remove", "-addr", addr}, strings.Fields(c.line)...))

			said := con.Out.String() + con.Err.String()
			if status != c.status || strings.Contains(said, "unrelated") {
				t.Errorf("exit status %d, want %d and no job of another host:\n%s", status, c.status, said)
			}
			for _, want := range c.says {
				if !strings.Contains(said, want) {
					t.Errorf("the output lacks %q:\n%s", want, said)
				}
			}

			if removed := len(applied) > 0; removed != c.removes {
				t.Fatalf("hosts were removed: %t, want %t", removed, c.removes)
			}
			if !c.removes {
				return
			}
			r := <-applied
			if !slices.Equal(r.Hosts, []string{"id-laptop"}) || !slices.Equal(r.Stay, []string{"id-nas", "id-pi"}) {
				t.Errorf("the request is %+v, want the ids of the list", r)
			}
		})
	}
}

// hostRemover is a backend that calls remove to remove hosts.
type hostRemover struct {
	*apitest.Backend
	remove func(context.Context, api.RemoveRequest) (api.Removal, error)
}

func (b hostRemover) RemoveHosts(ctx context.Context, r api.RemoveRequest) (api.Removal, error) {
	return b.remove(ctx, r)
}
