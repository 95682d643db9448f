package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// KeepCommand is "scagent keep".
var KeepCommand = cmdutil.WithAgent(keepFlags, runKeep)

// keepOptions are the parsed arguments of keep.
type keepOptions struct {
	cmdutil.Common
	api.KeepRequest
	yes  bool
	wait time.Duration
}

func keepFlags(o *keepOptions, f *cmdflag.Set) {
	o.wait = 5 * time.Minute
	f.Bool(&o.None, "none", "stop using keepers; their jobs must all have finished, and you must have fetched all their files")
	f.Bool(&o.Recover, "recover", "continue with this host as the only keeper, after the others have been lost permanently")
	f.Bool(&o.yes, "yes", "with -recover, do not ask for confirmation")
	f.Duration(&o.wait, "wait", "wait up to `DURATION` for all keepers to be up to date")
	o.Common.Define(f)

	f.Finish = func(hosts []string) error {
		o.Hosts = hosts
		hasBothSwitches := o.None && o.Recover
		hasHostsAndSwitch := len(hosts) > 0 && (o.None || o.Recover)
		if hasBothSwitches || hasHostsAndSwitch {
			return errors.New("use only one of -none, -recover and a list of hosts")
		}
		return nil
	}
}

// runKeep lists or changes the keepers.
func runKeep(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *keepOptions, _ []string) (int, error) {
	k, err := cl.Keepers(ctx)
	before := k.Retention
	want := len(o.Hosts)
	if err == nil && o.Recover {
		want = 1
		err = o.confirmRecovery(ctx, e, cl, &k)
	}

	if err == nil && (want > 0 || o.None) {
		k, err = cl.Keep(ctx, o.KeepRequest)
	}

	isIncomplete := func() bool { return want > 0 && !complete(&k, want) }
	end := time.Now().Add(o.wait)
	for err == nil && isIncomplete() && time.Now().Before(end) {
		time.Sleep(poolInterval)
		k, err = cl.Keepers(ctx)
	}

	if err == nil {
		err = e.Print(o.JSON, k, formatKeepers(k.Keepers, e.Terminal))
	}
	noteRetention(e, before, k.Retention)
	for _, aside := range k.SetAside {
		e.NoteOf(aside.String())
	}

	switch {
	case err != nil:
		return 0, err
	case k.Problem != "":
		return 0, errors.New(k.Problem)
	case isIncomplete():
		return 0, fmt.Errorf("the keepers still aren't ready after %s; note: the change continues in the background; hint: check on it with: scagent keep", render.Duration(o.wait))
	case len(k.Keepers) == 0:
		e.Note("the pool has no keepers, so a job needs the host that submitted it to stay on; hint: choose one or three keepers with: scagent keep HOST…")
	case len(k.Keepers) == 1:
		e.Note("%s has the only copy of the jobs; hint: to survive the loss of any one host, choose three keepers", printable.Text(k.Keepers[0].Name))
	}

	if len(o.Hosts) > 0 {
		noteJobsThatStay(ctx, e, cl)
	}
	return cmdutil.ExitOK, nil
}

// noteRetention prints how long the keepers retain finished jobs. A change of these limits can
// delete jobs, so it is printed as a warning, even with -q.
func noteRetention(e *cmdutil.Env, before, after api.KeeperRetention) {
	was, is := formatRetention(before), formatRetention(after)
	switch {
	case is == "":
	case was == "" || was == is:
		e.Note("the keepers retain finished jobs for %s", is)
	default:
		e.Warn("the keepers now use this agent's retention limits: %s; note: the previous limits were %s", is, was)
	}
}

// formatRetention describes the keepers' retention limits. It returns "" if they are unknown.
func formatRetention(r api.KeeperRetention) string {
	if r == (api.KeeperRetention{}) {
		return ""
	}

	age := time.Duration(r.Seconds * float64(time.Second))
	return fmt.Sprintf("%s, up to %d %s and %s", render.Duration(age), r.Tasks, phrase.Plural(r.Tasks, "task", "tasks"), formatBytes(r.Bytes))
}

// complete reports whether there are exactly n keepers, and they accept jobs and are all up to
// date.
func complete(k *api.Keepers, n int) bool {
	return k.Running && len(k.Keepers) == n && !slices.ContainsFunc(k.Keepers, func(h api.Keeper) bool { return h.Lacks != "" })
}

// confirmRecovery checks that this host is a keeper and that the keepers have lost their majority.
// It then asks the user to accept that recovery may lose jobs, and returns nil if they do. With
// -yes, it warns instead of asking.
func (o *keepOptions) confirmRecovery(ctx context.Context, e *cmdutil.Env, cl *client.Client, k *api.Keepers) error {
	info, err := cl.Info(ctx)
	i := slices.IndexFunc(k.Keepers, func(h api.Keeper) bool { return h.ID == info.ID })
	switch {
	case err != nil:
		return err
	case k.Majority:
		return errors.New("nothing to recover: the keepers still have a majority; hint: to replace a keeper, list all three again: scagent keep HOST HOST HOST")
	case i < 0:
		return errors.New("this host isn't a keeper; hint: run this command on a surviving keeper, which you can find with: scagent keep")
	}

	loss := fmt.Sprintf("recovery loses any jobs and results that %s doesn't have (its last entry is %d)", printable.Text(info.Name), k.Keepers[i].LastEntry)
	if k.Keepers[i].LastEntry == 0 { // its copy of the jobs isn't open, as after a backup or a salvage
		loss = fmt.Sprintf("recovery loses any jobs and results that %s doesn't have", printable.Text(info.Name))
	}

	loss += "; note: jobs that have since finished or been cancelled may run again"

	if o.yes {
		e.Warn("%s", loss)
		return nil
	}
	e.Warn("%s", loss)
	if !e.InTerminal || !e.Confirm("Continue with this host as the only keeper?") {
		return errors.New("nothing was changed; hint: to recover without being asked, add -yes")
	}
	return nil
}

// formatKeepers formats the keepers as a table. Scripts always get the same columns, but a terminal
// gets those about a keeper that is behind only if there is one.
func formatKeepers(keepers []api.Keeper, isTerminal bool) string {
	isBehind := func(k api.Keeper) bool { return k.Lacks != "" || k.Since != nil }
	if isTerminal && !slices.ContainsFunc(keepers, isBehind) {
		t := render.Table{{"NAME", "STATE"}}
		for _, h := range keepers {
			t = append(t, []string{h.Name, h.State})
		}
		return t.String()
	}

	t := render.Table{{"NAME", "STATE", "SINCE", "LACKS"}}
	for _, h := range keepers {
		since := "-"
		if h.Since != nil {
			since = h.Since.Local().Format(time.DateTime)
		}
		t = append(t, []string{h.Name, h.State, since, cmp.Or(h.Lacks, "nothing")})
	}
	return t.String()
}

// noteKeepers describes the keepers in a message, if the pool has any.
func noteKeepers(e *cmdutil.Env, ctx context.Context, cl *client.Client) {
	if k, err := cl.Keepers(ctx); err == nil && len(k.Keepers) > 0 { // the message is optional
		e.NoteKeepers(&k)
	}
}
