package sender

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
)

// maxNamedHosts is the number of hosts that a warning lists.
const maxNamedHosts = 5

// WarnOfTokenHosts warns if t has secret variables, and may run on workers that have only a worker
// token.
func (s *Sender) WarnOfTokenHosts(ctx context.Context, t *tasks.Task, target tasks.Target) {
	if len(t.SecretEnv) == 0 || target.Trusted || s.Env.Quiet {
		return
	}

	NoteTokenHosts(s.Env, s.tokenHosts(ctx, t, target))
}

// NoteTokenHosts prints the warning for the hosts with only a worker token that may get secret variables, if there are any.
func NoteTokenHosts(e *cmdutil.Env, names []string) {
	if len(names) == 0 {
		return
	}

	hosts := strings.Join(names[:min(len(names), maxNamedHosts)], ", ")
	if more := len(names) - maxNamedHosts; more > 0 {
		hosts += fmt.Sprintf(" and %d more", more)
	}
	jobflags.Warner(e)(fmt.Sprintf("-secret-env values may be sent to %s, which %s only a worker token; "+
		"hint: to avoid such hosts, submit the job with -trusted",
		hosts, tasks.Plural(len(names), "has", "have")))
}

func (s *Sender) tokenHosts(ctx context.Context, t *tasks.Task, target tasks.Target) (names []string) {
	// Leave out -on, because a dry run would need every listed worker, while map needs only one of
	// them.
	on := target.On
	target.On = nil
	target.Force = false

	request := api.SubmitRequest{Task: api.TaskSpec(*t), Target: target, Wait: time.Nanosecond}
	d, _ := s.Client.DryRun(ctx, request) // the submission reports an error

	for _, w := range d.Workers {
		isNamed := slices.ContainsFunc(on, func(name string) bool { return name == w.ID || tasks.NameMatches(name, w.Name) })
		isChosen := len(on) == 0 && w.Takes
		if w.TokenOnly && (isNamed || isChosen) {
			names = append(names, w.Name)
		}
	}
	return names
}
