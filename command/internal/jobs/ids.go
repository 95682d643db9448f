package jobs

import (
	"context"
	"errors"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

// CheckIDs returns an error unless there is at least one operand and each is an id or the end of one.
func CheckIDs(operands []string) error {
	if len(operands) == 0 {
		return errors.New("want at least one id of a task or a run; scagent tasks lists the ids")
	}

	if err := cmdflag.ParseAll(operands, tasks.ParseEnding); err != nil {
		return fmt.Errorf("%w; scagent tasks lists the ids", err)
	}
	return nil
}

// FindID returns the id for an operand, which is a whole id or the end of one.
func FindID(ctx context.Context, cl *client.Client, s string) (tasks.ID, error) {
	if id, err := tasks.ParseID(s); err == nil {
		return id, nil
	}

	id, err := cl.FindID(ctx, s)
	if cmdutil.HasCode(err, api.CodeUnknownTask) {
		err = explainName(ctx, cl, s, err)
	}
	return id, err
}

// FindIDs is FindID for several operands. It returns each id once.
func FindIDs(ctx context.Context, cl *client.Client, operands []string) (ids []tasks.ID, err error) {
	_, err = eachID(ctx, nil, cl, operands, func(id tasks.ID) error {
		ids = append(ids, id)
		return nil
	})
	return ids, err
}

// eachID calls do once for each id. It prints errors of the API and continues with the next
// id; if e is nil, it returns the first error.
func eachID(ctx context.Context, e *cmdutil.Env, cl *client.Client, operands []string, do func(tasks.ID) error) (status int, err error) {
	seen := map[tasks.ID]bool{}
	for _, s := range operands {
		id, err := FindID(ctx, cl, s)
		if err == nil && !seen[id] {
			seen[id] = true
			err = do(id)
		}

		switch {
		case e != nil && errors.As(err, new(*api.Error)):
			status = e.Fail(err)
		case err != nil:
			return 0, err
		}
	}
	return status, nil
}
