package command

import (
	"cmp"
	"context"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
)

// retryFlags defines the flags of submit that retry has too. The operands in o are the new command.
func retryFlags(o *submitOptions, f *flagSet) {
	o.defaults()
	f.rest = &o.operands
	f.group("Options that replace those of the run")
	o.howFlags(f)
	o.common.define(f)
	f.finish = func(ids []string) error {
		for name, zero := range map[string]bool{"timeout": o.options.Timeout == 0, "retry": o.options.Retry == 0, "priority": o.options.Priority == 0} {
			if zero && f.isSet(name) { // the API reads 0 as "not given"
				return fmt.Errorf("-%s 0 cannot replace the value of the run; give another value, or submit the tasks again", name)
			}
		}
		return cmp.Or(checkIDs(ids), o.options.Validate())
	}
}

// runRetry runs the tasks of runs that did not succeed once more.
func runRetry(ctx context.Context, e *Env, cl *client.Client, o *submitOptions, operands []string) (int, error) {
	ids, err := findIDs(ctx, cl, operands)
	if err != nil {
		return 0, err
	}
	req := api.RetryRequest{Argv: o.operands}
	o.setOptions(&req.Options)
	for _, id := range ids {
		run, err := cl.Run(ctx, id)
		if err != nil {
			return 0, err
		}
		if run.Interrupted {
			e.note("%s was interrupted; inputs that it had not read by then are not repeated", id.Short())
		}
		if run.Failed+run.Cancelled+run.Lost == 0 {
			e.note("no task of %s has ended without success, so there is nothing to repeat", id.Short())
			continue
		}
		s, err := cl.Retry(ctx, id, req)
		if err == nil {
			err = printSubmitted(ctx, e, cl, &o.common, &s)
		}
		if err != nil {
			return 0, err
		}
	}
	return exitOK, nil
}
