package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// RemoveCommand is "scagent remove".
var RemoveCommand = cmdutil.WithAgent(removeFlags, runRemove)

// maxJobsOfRemoved is how many jobs remove examines when it looks for jobs from the removed hosts.
// Unfinished jobs take precedence.
const maxJobsOfRemoved = 1000

// removeOptions are the parsed arguments of remove.
type removeOptions struct {
	cmdutil.Common
	yes bool
}

func removeFlags(o *removeOptions, f *cmdflag.Set) {
	f.Bool(&o.yes, "yes", "do not ask for confirmation")
	o.Common.Define(f)
	f.Finish = func(hosts []string) error {
		if len(hosts) == 0 {
			return errors.New("missing host name or ID")
		}
		return nil
	}
}

// runRemove permanently excludes hosts from the pool, by replacing the secret on all other hosts.
func runRemove(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *removeOptions, hosts []string) (int, error) {
	plan, err := cl.Remove(ctx, api.RemoveRequest{Hosts: hosts, DryRun: true})
	if err != nil {
		return 0, err
	}

	if !o.yes && !plan.Repeated() {
		if err := confirmRemoval(e, &plan); err != nil {
			return 0, err
		}
	}

	// Sending the IDs from the plan makes sure that we do exactly what the user has confirmed.
	done, err := cl.Remove(ctx, api.RemoveRequest{Hosts: hostIDs(plan.Removed), Stay: hostIDs(plan.Stay)})
	if err != nil {
		return 0, err
	}
	if err := e.Print(o.JSON, done, formatRemoval(&done, "removed", outcomeOfHost)); err != nil {
		return 0, err
	}

	noteStaleFiles(e, done.Stay)
	noteLeftOut(e, done.LeftOut, "to keep it in the pool, copy this host's secret file there")
	noteJobsOfRemoved(ctx, e, cl, done.Removed)

	if done.Repeated() {
		e.Messages().Print(cmdmsg.Note, "the secret is unchanged, because you already removed %s", hostNames(done.Removed, func(api.KnownHost) bool { return true }))
	} else {
		e.Messages().Print(cmdmsg.Note, "open invitations expire on each host that gets the new secret; hint: if a host has joined but not yet started its agent, invite it again")
	}
	return cmdutil.ExitOK, checkConfirmed(done.Stay)
}

// checkConfirmed returns an error that lists the members that were sent the new secret but have not
// confirmed it, or nil if there are none.
func checkConfirmed(hosts []api.KnownHost) error {
	var causes []string
	for _, h := range hosts {
		if h.Problem != "" {
			causes = append(causes, fmt.Sprintf("%s (%s)", printable.Text(h.Name), printable.Text(cmdmsg.Summary(h.Problem))))
		}
	}
	if len(causes) == 0 {
		return nil
	}
	return fmt.Errorf("the secret was replaced, but these members haven't confirmed it: %s; hint: to try again, repeat this command", strings.Join(causes, ", "))
}

// noteLeftOut warns about each host that won't get the new secret because only other members know
// it.
func noteLeftOut(e *cmdutil.Env, hosts []api.KnownHost, remedy string) {
	for _, h := range hosts {
		e.Warn("%s won't get the new secret, because it is known to %s but not to this host; hint: %s", printable.Text(h.Name), printable.Text(h.KnownTo), remedy)
	}
}

// confirmRemoval shows the plan, and returns an error unless the user accepts it.
func confirmRemoval(e *cmdutil.Env, plan *api.Removal) error {
	table := strings.TrimSuffix(formatRemoval(plan, "will be removed", prospectOfHost), "\n")
	e.Messages().Print(cmdmsg.Status, "this will replace the pool's secret:\n%s", table)
	noteLeftOut(e, plan.LeftOut, "to keep it in the pool, run this command on a host that knows it")

	if !e.InTerminal || !e.Confirm("Check that you recognize every host that gets the new secret. Continue?") {
		return errors.New("nothing was changed; hint: to remove the hosts without being asked, add -yes")
	}
	return nil
}

// prospectOfHost describes what a planned removal will mean for a host that stays in the pool.
func prospectOfHost(h api.KnownHost) string {
	switch {
	case !h.Present:
		return "gets the new secret or worker token on its return; last seen " + h.LastSeen.Local().Format(time.DateTime)
	case h.Token:
		return "gets the new worker token"
	}
	return "gets the new secret"
}

// outcomeOfHost describes what a completed removal has meant for a host that stays in the pool.
func outcomeOfHost(h api.KnownHost) string {
	switch {
	case h.Updated && h.FileProblem != "":
		return "uses the new secret, but its secret file is not updated"
	case h.Updated && h.Token:
		return "has the new worker token"
	case h.Updated:
		return "has the new secret"
	case h.Problem != "":
		return "has not confirmed"
	}
	return prospectOfHost(h)
}

// formatRemoval formats the hosts in r as a table. The STATE column shows removed for a removed
// host, and the result of state for a host that stays.
func formatRemoval(r *api.Removal, removed string, state func(api.KnownHost) string) string {
	t := render.Table{{"NAME", "ID", "ADDRESS", "STATE"}}
	for _, h := range r.Removed {
		text := removed
		if h.RemovedBefore {
			text = "removed already"
		}
		t = append(t, []string{printable.Text(h.Name), h.ID, h.Addr, text})
	}
	for _, h := range r.Stay {
		t = append(t, []string{printable.Text(h.Name), h.ID, h.Addr, state(h)})
	}
	return t.String()
}

// noteStaleFiles warns about members that could not write the new secret to their secret files.
func noteStaleFiles(e *cmdutil.Env, hosts []api.KnownHost) {
	for _, h := range hosts {
		if h.Updated && h.FileProblem != "" {
			e.Warn("%s saved the new secret only in its state directory: %s; hint: make its secret file writable for the agent, or replace the file", printable.Text(h.Name), printable.Text(h.FileProblem))
		}
	}
}

// noteJobsOfRemoved warns about unfinished jobs that the removed hosts have handed to the keepers.
func noteJobsOfRemoved(ctx context.Context, e *cmdutil.Env, cl *client.Client, removed []api.KnownHost) {
	runs, err := cl.Runs(ctx, maxJobsOfRemoved)
	if err != nil {
		e.Warn("can't list the removed hosts' jobs: %s; hint: look for them with: scagent tasks", printable.Text(err.Error()))
		return
	}

	for _, run := range runs {
		i := slices.IndexFunc(removed, func(h api.KnownHost) bool { return h.ID == run.From })
		if i >= 0 && run.FinishedAt == nil {
			e.Warn("the keepers still have an unfinished job from %s: %s; hint: stop it with: scagent cancel %s", printable.Text(removed[i].Name), printable.Text(phrase.Shorten(run.Command, 60)), run.ShownID().Short())
		}
	}

	if k, err := cl.Keepers(ctx); err == nil && len(k.Keepers) > 0 && !k.Running {
		e.Warn("the keepers aren't responding, and may have more jobs from the removed hosts; hint: check later with: scagent tasks")
	}
}

func hostIDs(hosts []api.KnownHost) []string {
	return lists.Map(hosts, func(h api.KnownHost) string { return h.ID })
}

// hostNames returns the names of the hosts that match, separated by commas.
func hostNames(hosts []api.KnownHost, match func(api.KnownHost) bool) string {
	var names []string
	for _, h := range hosts {
		if match(h) {
			names = append(names, printable.Text(h.Name))
		}
	}
	return strings.Join(names, ", ")
}
