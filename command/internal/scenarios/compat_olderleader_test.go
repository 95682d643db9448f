//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/ownership"
)

// release3 rejects the parameters and the field setup, which that release lacks, and passes other requests to next.
func release3(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body []byte
		if r.Body != nil {
			body, _ = io.ReadAll(r.Body) // the handler reports a short body
		}
		r.Body = io.NopCloser(bytes.NewReader(body))

		message := ""
		switch q := r.URL.Query(); {
		case q.Has("job"):
			message = `unknown parameter "job"; want limit`
		case q.Has("owner"):
			message = `unknown parameter "owner"; want limit`
		case bytes.Contains(body, []byte(`"setup":`)):
			message = `unknown field "setup"`
		default:
			next.ServeHTTP(w, r)
			return
		}

		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		json.NewEncoder(w).Encode(api.ErrorBody{Error: &api.Error{Code: api.CodeBadRequest, Message: message}})
	})
}

// oldLeader is a member pool of release 3 without jobs.
type oldLeader struct{}

func (oldLeader) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	release3(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "[]") })).ServeHTTP(w, r)
	return w.Result(), nil
}

// usersBackend is a backend that knows owners. All its jobs have the same one.
type usersBackend struct{ server.Backend }

func (b usersBackend) OwnedBy(ownership.Identity) server.Lister { return b.Backend }
func (b usersBackend) CancellingAs(string) server.Canceller     { return b.Backend }

func annHere(string) string { return "ann@here" }

// agentWithOldLeader returns the handler of a current agent whose keepers have release 3.
func (u *retryUser) agentWithOldLeader() http.Handler { return u.agentWithLeader(oldLeader{}) }

func (u *retryUser) agentWithLeader(leader http.RoundTripper) http.Handler {
	pool := membership.Member{ID: "thepool", Name: "pool", Status: membership.Alive, Traits: membership.Replicated}
	owners := &server.Owners{
		Members: func() []membership.Member { return []membership.Member{pool} },
		Keeping: &cmdtest.FakeKeepers{},
		Pool:    server.Peers{Transport: leader},
		WhilePresent: func(ctx context.Context, _ string) (context.Context, context.CancelFunc) {
			return context.WithCancel(ctx)
		},
	}
	return server.NewHandler(usersBackend{u.backend}, server.Options{OwnerName: annHere, Owners: func() *server.Owners { return owners }})
}

// runWith runs a command with an agent, and checks its exit status and a part of its messages.
func (u *retryUser) runWith(agent http.Handler, status int, message string, args ...string) {
	u.t.Helper()
	c := cmdtest.NewConsole("")
	c.FindAgent = func(string) (*client.Client, error) { return client.ForHandler(agent), nil }

	if got := command.Run(&c.Env, args); got != status || !strings.Contains(c.Err.String(), message) {
		u.t.Errorf("scagent %q = %d, %q; want %d, %q", args, got, c.Err.String(), status, message)
	}
}

func TestOptionThatOldLeaderLacksFailsAndNamesKeepers(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		own := u.run(0, "submit -detach slow")
		agent := u.agentWithOldLeader()
		const remedy = " needs a newer scagent on the keepers' leader\nscagent: hint: upgrade all keepers"

		u.runWith(agent, 1, "-mine"+remedy, "cancel", "-mine")
		u.runWith(agent, 1, "-mine"+remedy, "tasks", "-mine", "-json")
		u.runWith(agent, 125, "-setup"+remedy+", which you can list with: scagent keep\nscagent: hint: or store the job on this host by adding -keep here", "submit", "-detach", "-setup", "make", "true")
		u.runWith(agent, 125, "on the wrong days\nscagent: hint: upgrade the hosts listed by: scagent keep", "submit", "-every", "0 4 */10 * 1", "true")

		u.runWith(agent, 0, "", "tasks")
		u.run(0, "wait %s", own) // the failed command has cancelled nothing
	})
}

func TestCancelMineCountsJobsWithoutOwner(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		u.run(0, "submit -detach slow")

		u.runWith(server.NewHandler(usersBackend{u.backend}, server.Options{OwnerName: annHere}), 0, "-mine skips 1 job", "cancel", "-mine")
	})
}

func TestOldAgentDoesNotMissRetriesOfNewerOne(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		old := release3(server.NewHandler(u.backend, server.Options{}))
		id := u.failedJob(3, "submit -detach fail")
		u.runWith(old, 3, "", "wait", id)
		round := u.run(0, "retry %s -- slow", id)

		const remedy = "a job with retries needs a newer scagent on this host's agent"
		u.runWith(old, 1, remedy, "cancel", id)
		u.runWith(old, 1, remedy, "logs", id)
		u.runWith(old, 125, remedy, "wait", id)
		u.runWith(old, 0, "cancelled 1 task", "cancel", round)
	})
}

func TestOldAgentDoesNotIgnoreCommandsForSchedules(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		id := u.run(0, "submit -every 1h true")
		synctest.Wait() // an old agent shows a schedule only by the time that it waits for

		current := server.NewHandler(u.backend, server.Options{})
		waitFields := regexp.MustCompile(`"waits":"[^"]*","wait":\{[^}]*\}\}`)
		scheduleField := regexp.MustCompile(`,"schedule":(true|\{[^}]*\})`)
		old := release3(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			answer := httptest.NewRecorder()
			current.ServeHTTP(answer, r)
			w.WriteHeader(answer.Code)
			body := waitFields.ReplaceAll(answer.Body.Bytes(), []byte(`"waits":"every 1h: next at noon"`))
			w.Write(scheduleField.ReplaceAll(body, nil))
		}))

		for _, command := range []string{"retry", "logs", "fetch"} {
			u.runWith(old, 1, fmt.Sprintf("%s of a schedule needs a newer scagent", command), command, id)
		}
		u.runWith(old, 125, "-every with these day fields needs", "submit", "-every", "0 4 */10 * 1", "true")
		u.runWith(old, 0, "", "submit", "-every", "0 4 */10 * *", "true")
	})
}

func TestMapDoesNotGiveChangedDaysToOldAgent(t *testing.T) {
	l := newOldLab(t)

	args := []string{"map", "-addr", l.Addr, "-every", "0 4 */10 * 1", "true", ":::", "a"}
	c := cmdtest.NewConsole("")
	if got := command.Run(&c.Env, args); got != 125 {
		t.Errorf("scagent %q = %d, want 125", args, got)
	}
	cmdtest.WantMessage(t, c.Err.String(), "-every with these day fields needs a newer scagent")
}

// leaderOfRelease6 is a member pool with one job, which knows an owner only by its name.
type leaderOfRelease6 struct{}

func (leaderOfRelease6) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	for name := range r.URL.Query() {
		if strings.HasPrefix(name, "owner_") {
			w.WriteHeader(http.StatusBadRequest)
			json.NewEncoder(w).Encode(api.ErrorBody{Error: &api.Error{Code: api.CodeBadRequest, Message: `unknown parameter "` + name + `"; want limit`}})
			return w.Result(), nil
		}
	}

	json.NewEncoder(w).Encode([]map[string]string{{"owner": r.URL.Query().Get("owner")}})
	return w.Result(), nil
}

func TestOldLeaderListsJobsOfPresentHostName(t *testing.T) {
	asRetryUser(t, func(u *retryUser) {
		c := client.ForHandler(u.agentWithLeader(leaderOfRelease6{}))
		defer c.Close()

		info := &api.Info{ID: "node", Owner: "ann@here", OwnerHosts: []string{"there", "here"}}
		runs, err := c.Mine(info).Runs(u.t.Context(), 10)

		if err != nil || len(runs) != 1 || runs[0].Owner != info.Owner {
			u.t.Errorf("Runs = %+v, %v; want the job of the keepers", runs, err)
		}
	})
}
