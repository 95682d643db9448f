package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

var errSeveralIDs = errors.New("too many arguments: expected one job or task ID")

// Purpose says what a command will do with a job. It decides which job a name refers to if several
// jobs have that name.
type Purpose int

const (
	ToRead   Purpose = iota // choose the newest job
	ToChange                // choose the unfinished job, or else the newest; several unfinished are an error
)

// CheckIDs returns an error unless there is at least one operand, and each can be an id or a name.
func CheckIDs(operands []string) error {
	if len(operands) == 0 {
		return errors.New("missing job or task ID; hint: use " + lastJob + " for your latest job, or find an ID with: scagent tasks")
	}

	for _, word := range operands {
		if word == "" || word != phrase.Line(word) {
			return fmt.Errorf("%w %.40q; hint: find the ID with: scagent tasks", tasks.ErrBadID, word)
		}
	}
	return nil
}

// FindID resolves an operand to the ID of a job or task, for a command that only reads it. The
// operand can be a full ID, the end of an ID, "last", or the name of one of the user's jobs, in
// that order of precedence.
func FindID(ctx context.Context, e *cmdutil.Env, cl *client.Client, word string) (tasks.ID, error) {
	f := finder{e: e, cl: cl, purpose: ToRead}
	return f.find(ctx, word)
}

// FindIDs resolves several operands as FindID does, but for the given purpose. It removes duplicate
// IDs.
func FindIDs(ctx context.Context, e *cmdutil.Env, cl *client.Client, purpose Purpose, operands []string) ([]tasks.ID, error) {
	f := finder{e: e, cl: cl, purpose: purpose}
	ids, rejected, err := f.findAll(ctx, operands)
	if len(rejected) > 0 {
		return nil, rejected[0]
	}
	return ids, err
}

// eachID resolves the operands, and calls do once for each ID. It prints API errors and continues
// with the next ID, but returns any other error. All operands are resolved first, so a command with
// a usage error has no effect.
func eachID(ctx context.Context, e *cmdutil.Env, cl *client.Client, purpose Purpose, operands []string, do func(tasks.ID) error) (status int, err error) {
	f := finder{e: e, cl: cl, purpose: purpose}
	ids, rejected, err := f.findAll(ctx, operands)
	if err != nil {
		return 0, err
	}
	for _, err := range rejected {
		status = e.Fail(err)
	}

	for _, id := range ids {
		switch err := do(id); {
		case errors.As(err, new(*api.Error)):
			status = e.Fail(err)
		case err != nil:
			return 0, err
		}
	}
	return status, nil
}

// finder finds the ids for the operands of one command.
type finder struct {
	e       *cmdutil.Env
	cl      *client.Client
	purpose Purpose

	recent    []api.RunSummary // the recent jobs, cached by listedAs
	hasListed bool
}

// findAll resolves the operands to IDs, without duplicates. rejected contains the API errors for
// operands that couldn't be resolved. Any other error ends the search.
func (f *finder) findAll(ctx context.Context, operands []string) (ids []tasks.ID, rejected []error, err error) {
	for _, word := range operands {
		switch id, err := f.find(ctx, word); {
		case errors.As(err, new(*api.Error)):
			rejected = append(rejected, err)
		case err != nil:
			return nil, nil, err
		case !slices.Contains(ids, id):
			ids = append(ids, id)
		}
	}
	return ids, rejected, nil
}

func (f *finder) find(ctx context.Context, word string) (tasks.ID, error) {
	if id, err := opaque.TaskOfCall(word); err == nil {
		return id, nil
	}
	if err := CheckIDs([]string{word}); err != nil {
		return tasks.ID{}, err
	}

	// The end of an id wins over a name.
	_, notID := tasks.ParseEnding(word)
	canBeID := notID == nil
	if canBeID {
		id, err := f.cl.FindID(ctx, word)
		if err == nil {
			f.noteHiddenName(ctx, word, id)
		}
		if !cmdutil.HasCode(err, api.CodeUnknownTask) {
			return id, err
		}
		notID = err
	}

	id, err := f.findName(ctx, word)
	switch {
	case err != nil || !id.IsZero():
		return id, err
	case word == lastJob:
		return id, errors.New("there is no last job, because this agent has none of your jobs")
	}

	foreign := f.explainForeignName(ctx, word)
	switch {
	case canBeID && foreign != "":
		return id, &api.Error{Code: api.CodeUnknownTask, Status: http.StatusNotFound, Message: foreign}
	case canBeID: // the agent's answer is only about IDs
		return id, notedError{notID, "none of your jobs has that name either"}
	case foreign != "":
		notID = errors.New(foreign)
	}
	return id, cmdutil.UsageError{Err: notID}
}
