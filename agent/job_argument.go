package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/membercall"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/runner/function"
)

// A job's argument may be private, so it bypasses the job service and the HTTP API. The agent that
// stores the job sends it only to members of the job's program.

const (
	// argumentRoute, followed by a job's ID, returns the job's argument. argumentPath is the same
	// route on the agent's port.
	argumentRoute = "/v1/argument/"
	argumentPath  = jobs.OwnedPrefix + argumentRoute

	msgpackType = "application/msgpack"

	// documentPatience is how long a request waits for the document of a member that has just joined.
	documentPatience = 5 * time.Second
)

// argument is a function's encoded argument, as a function.Handler takes it.
type argument struct {
	value []byte
	enc   tasks.Encoding
}

// JobArgument is for scagent's own use; programs call tasks.Func.Argument instead. It returns the
// encoded argument of a job, which must call the named function.
func (a *Agent) JobArgument(ctx context.Context, id tasks.ID, name string) ([]byte, tasks.Encoding, error) {
	arg, err := withJobs(ctx, &a.queue, func(ctx context.Context) (argument, error) {
		owner, err := a.locate(ctx, id)
		if err != nil {
			return argument{}, err
		}
		if owner != nil {
			return fetchArgument(ctx, owner, id, name)
		}

		t, _, err := a.storedCall(id, name)
		if err != nil {
			return argument{}, err
		}
		return a.argumentOf(ctx, &t)
	})
	return arg.value, arg.enc, unknownIfNoOwner(err)
}

func fetchArgument(ctx context.Context, owner *jobs.Remote, id tasks.ID, name string) (arg argument, _ error) {
	res, err := owner.Get(ctx, argumentRoute+id.String(), url.Values{"function": {name}})
	if err != nil {
		return arg, err
	}
	defer res.Body.Close()

	arg.enc = tasks.JSON
	if res.Header.Get("Content-Type") == msgpackType {
		arg.enc = tasks.Msgpack
	}

	const maxBytes = tasks.MaxLargeValueBytes + int64(len("[]"))
	if arg.value, err = io.ReadAll(io.LimitReader(res.Body, maxBytes)); err != nil {
		return arg, fmt.Errorf("download the argument of %s: %w", id.Short(), err)
	}
	return arg, nil
}

// storedCall returns the task of one of this agent's jobs, which must call the named function.
// program is the digest of the program that the job belongs to, or "" if that isn't known.
func (a *Agent) storedCall(id tasks.ID, name string) (t tasks.Task, program string, err error) {
	t, ofSchedule, err := a.master.SubmittedTask(id)
	switch {
	case errors.Is(err, master.ErrNoSubmission):
		return t, "", api.BadRequest("%s has no stored argument, because it is a batch or isn't on disk", id.Short())
	case err != nil:
		return t, "", fmt.Errorf("job %s: %w", id, err)
	case t.Kind != tasks.Function || t.Name != name:
		return t, "", api.BadRequest("job %s doesn't call the function %.128s", id.Short(), name)
	}
	return t, cmp.Or(ownership.ProgramOf(&t), digestOfProgram(ofSchedule), a.ownProgram()), nil
}

// argumentOf returns the argument of t. It reads a large one from the blob store.
func (a *Agent) argumentOf(ctx context.Context, t *tasks.Task) (arg argument, err error) {
	open := func(_ context.Context, c *tasks.Content) (io.ReadCloser, error) {
		f, _, err := a.OpenBlob(c.Blob)
		return f, err
	}
	arg.value, arg.enc, err = function.Arguments(ctx, &execution.Attempt{Task: t, Open: open})
	return arg, err
}

// serveArgument sends a job's argument to another member, if that member may read it.
func (a *Agent) serveArgument(w http.ResponseWriter, r *http.Request) error {
	if membercall.RefuseBrowser(w, r) {
		return nil
	}
	id, err := tasks.ParseID(r.PathValue("id"))
	if err != nil {
		return err
	}
	if err := a.running(); err != nil {
		return err
	}

	var asker membership.Member
	isKnown := wake.Until(r.Context(), documentPatience/100, documentPatience, func() (isMember bool) {
		asker, isMember = a.conns.Sender(r)
		return isMember && asker.DocumentKnown
	})
	if !isKnown {
		return &api.Error{Code: api.CodeOwnerAway, Message: "the agent that stores the job doesn't know this host yet", Status: http.StatusServiceUnavailable}
	}

	t, program, err := a.storedCall(id, r.URL.Query().Get("function"))
	if err != nil {
		return err
	}
	if !mayReadArgument(&asker.Document, program, t.Name) {
		return api.BadRequest("job %s belongs to another program, which alone can read its argument", id.Short())
	}

	arg, err := a.argumentOf(r.Context(), &t)
	if err != nil {
		return err
	}

	w.Header().Set("Content-Type", "application/json")
	if arg.enc == tasks.Msgpack {
		w.Header().Set("Content-Type", msgpackType)
	}
	w.Write(arg.value) // an error means that the asker is gone
	return nil
}

// mayReadArgument reports whether a member may read the argument of a job that belongs to program
// and calls the named function. A job without a program, such as one from the command line, belongs
// to those who register its function, since any of them may be given it to run.
func mayReadArgument(asker *membership.Document, program, name string) bool {
	if program == "" {
		return slices.Contains(asker.Functions, name)
	}
	return asker.Program == program
}
