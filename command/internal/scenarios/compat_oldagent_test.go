//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/command/internal/cmdtest"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

// The agent of these tests imitates the oldest release. TestOldAndNewAgentsFormPool in test/endtoend runs the real one.

// oldRejection returns the error of the oldest agents for a request, or nil. It does not check the lines of a batch.
func oldRejection(r *http.Request) *api.Error {
	for _, part := range []string{"/files/", "/keepers", "/invitations", "/remove", "/platforms", "/here"} {
		if strings.Contains(r.URL.Path, part) {
			return &api.Error{Code: api.CodeNotFound, Status: http.StatusNotFound, Message: fmt.Sprintf("there is nothing at %q", r.URL.Path)}
		}
	}
	if r.Header.Get("Content-Type") != "application/json" {
		return nil
	}

	body, _ := io.ReadAll(r.Body) // the handler reports a short body
	r.Body = io.NopCloser(bytes.NewReader(body))
	badRequest := func(message string) *api.Error {
		return &api.Error{Code: api.CodeBadRequest, Status: http.StatusBadRequest, Message: message}
	}

	if strings.HasSuffix(r.URL.Path, "/retry") {
		return badRequest("there is a body; want none")
	}
	if bytes.Contains(body, []byte(`"slots":0`)) {
		return badRequest("bad options: slots is 0; want 1 to 65536")
	}
	for _, field := range []string{"origin", "metadata", "need", "at", "setup", "ship", "for_seconds"} {
		if bytes.Contains(body, []byte(`"`+field+`":`)) {
			return badRequest(fmt.Sprintf("unknown field %q", field))
		}
	}
	return nil
}

// newOldLab returns a lab with an old agent. Its tasks make files that are too large to travel inside a result, and fail
// if they have a field that the agent does not know.
func newOldLab(t *testing.T, files ...string) *cmdtest.ResultLab {
	run := func(_ context.Context, a *tasks.Attempt, dir string) tasks.Outcome {
		if a.Task.Origin != nil || a.Task.Metadata != nil || a.Task.Argv[0] == "false" {
			return tasks.Outcome{Code: tasks.Exit, Exit: 1, Text: "exit status 1"}
		}
		for _, name := range a.Task.Argv[1:] {
			os.WriteFile(filepath.Join(dir, name), make([]byte, 2*tasks.MaxInlineBytes), 0o644) // the test misses the file after an error
		}
		return tasks.Outcome{}
	}
	l := cmdtest.NewResultLab(t, run, files...)

	current := server.NewHandler(l, server.Options{})
	l.Addr = cmdtest.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		rejection := oldRejection(r)
		if rejection == nil {
			current.ServeHTTP(w, r)
			return
		}

		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(rejection.Status)
		json.NewEncoder(w).Encode(api.ErrorBody{Error: rejection})
	}))
	return l
}

func TestFilesArriveThroughOldAgent(t *testing.T) {
	for line, file := range map[string]string{
		"map -out {1}{2} make {1}{2} ::: a ::: b":      "ab",
		"map -array 7-7 -out result make result":       "1/result",
		"submit -detach -in input -out made make made": "made",
	} {
		t.Run(line, func(t *testing.T) {
			l := newOldLab(t, "input")

			l.Deliver(line, cmdutil.ExitOK)

			if info, err := os.Stat(file); err != nil || info.Size() != 2*tasks.MaxInlineBytes {
				t.Errorf("Stat(%q) = %v, %v; want the whole file", file, info, err)
			}
		})
	}
}

func TestOldAgentCannotStoreOutDir(t *testing.T) {
	l := newOldLab(t)

	id, said := l.RunLine("submit -detach -out made -out-dir results make made", cmdutil.ExitOK)

	cmdtest.WantMessage(t, said, "too old to store -out-dir\nscagent: hint: pass -out-dir to scagent fetch")
	l.RunLine("wait "+id, cmdutil.ExitOK)
}

func TestOldAgentRetriesWithoutChanges(t *testing.T) {
	l := newOldLab(t)
	id, _ := l.RunLine("submit -detach false", cmdutil.ExitOK)
	l.RunLine("wait "+id, 1)

	_, said := l.RunLine("retry -timeout 1m "+id, cmdutil.ExitFailed)
	cmdtest.WantMessage(t, said, "a retry with changes needs a newer scagent")

	l.RunLine("retry "+id, cmdutil.ExitOK)
}

func TestOptionThatOldAgentLacksIsNamed(t *testing.T) {
	l := newOldLab(t)
	cmdtest.WriteText(t, "task.json", `{"kind":"function","name":"f","ship":"linux/amd64"}`)

	for _, c := range []struct {
		line, what string
		status     int
	}{
		{"submit -need memory=1G true", "-need", cmdutil.ExitOwn},
		{"submit -dry-run -need memory=1G true", "-need", cmdutil.ExitOwn},
		{"submit -slots 0 true", "-slots 0", cmdutil.ExitOwn},
		{"submit -all -except w* true", "a pattern in -on or -except", cmdutil.ExitOwn},
		{"map -on w[12] true ::: a", "a pattern in -on or -except", cmdutil.ExitOwn},
		{"submit -at +1h true", "-at", cmdutil.ExitOwn},
		{"submit -setup make true", "-setup", cmdutil.ExitOwn},
		{"submit -task task.json", `the field "ship"`, cmdutil.ExitOwn},
		{"available -for 1h off", "-for", cmdutil.ExitFailed},
		{"tasks -here", "-here", cmdutil.ExitFailed},
		{"keep", "this keep command", cmdutil.ExitFailed},
		{"invite -list", "this invite command", cmdutil.ExitFailed},
		{"remove w1", "this remove command", cmdutil.ExitFailed},
	} {
		_, said := l.RunLine(c.line, c.status)

		said = strings.TrimPrefix(said, "scagent: warning: -except: no host matches w*\nscagent: hint: list the hosts with: scagent members\n")
		namesOption := strings.HasPrefix(said, "scagent: error: "+c.what+" needs a newer scagent")
		advises := strings.HasSuffix(said, "this host's agent\nscagent: hint: upgrade and restart the agent\n") ||
			strings.HasSuffix(said, "the agent that stores the job\nscagent: hint: upgrade and restart them\n")
		if !namesOption || !advises {
			t.Errorf("%s says %q, want %s and the advice to restart", c.line, said, c.what)
		}
	}
}

func TestMisplacedFieldInTaskFileIsNotBlamedOnAgent(t *testing.T) {
	l := newOldLab(t)
	cmdtest.WriteText(t, "task.json", `{"kind":"command","argv":["true"],"need":{}}`)

	_, said := l.RunLine("submit -task task.json", cmdutil.ExitOwn)

	cmdtest.WantMessage(t, said, `-task: task.json: unknown field "need"`)
}

func TestJobThatWaitedNamesOldWorkers(t *testing.T) {
	l := cmdtest.NewResultLab(t, func(context.Context, *tasks.Attempt, string) tasks.Outcome { return tasks.Outcome{} })
	first, _ := l.RunLine("submit -detach true", cmdutil.ExitOK)
	const want = "w2 is too old for facts.release"

	id, said := l.RunLine(`submit -detach -where name=="w1"||facts.release=="12" -after `+first+" true", cmdutil.ExitOK)
	cmdtest.WantMessage(t, said, "skipping some workers: "+want)

	_, said = l.RunLine("wait "+id, cmdutil.ExitOK)
	cmdtest.WantMessage(t, said, "skipped some workers: "+want)

	if status, _ := l.RunLine("status "+id, cmdutil.ExitOK); !strings.Contains(status, want) {
		t.Errorf("status prints %q, want %q in it", status, want)
	}
}
