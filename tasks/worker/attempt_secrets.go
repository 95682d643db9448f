package worker

import (
	"context"
	"maps"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/mask"
)

// mergeSecrets adds the secret variables of a decoded task to its Env. So the policy and the runners treat them as
// any other variable, and SecretEnv only says which ones are secret.
func mergeSecrets(t *tasks.Task) {
	if len(t.SecretEnv) == 0 {
		return
	}

	if t.Env == nil {
		t.Env = map[string]string{}
	}
	maps.Copy(t.Env, t.SecretEnv)
}

// runMasked calls a runner, and masks the task's secrets in its error text and its standard error,
// both of which are quoted in task lists. Standard output is the task's result, so it is left
// unchanged.
func runMasked(ctx context.Context, r Runner, at *execution.Attempt) tasks.Outcome {
	secrets := at.Task.SecretEnv
	if len(secrets) == 0 {
		return r.Run(ctx, at)
	}

	stderr := mask.NewWriter(at.Stderr, secrets)
	defer stderr.Flush()
	at.Stderr = stderr

	o := r.Run(ctx, at)
	o.Text = mask.Text(o.Text, secrets)
	return o
}
