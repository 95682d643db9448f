package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// CacheCommand is "scagent cache".
var CacheCommand = cmdutil.WithOptions(cacheFlags, runCache)

type cacheOptions struct {
	cmdutil.Common
	request api.CacheRequest
	local   agentcmd.LocalOptions
	wait    time.Duration
}

func cacheFlags(o *cacheOptions, f *cmdflag.Set) {
	o.wait = 3 * time.Second
	f.Bool(&o.request.Clear, "clear", "delete the entries that are not in use")
	f.Hosts(&o.request.On, "on", "`NAME,…`: select these hosts, by name, ID or pattern (repeatable)")
	f.Bool(&o.request.All, "all", "select all hosts")
	o.Common.Define(f)
	o.local.Define(f)
	f.Duration(&o.wait, "wait", "look for other members for up to `DURATION`")

	f.Finish = func(operands []string) error {
		if o.request.All && len(o.request.On) > 0 {
			return errors.New("-on and -all can't be used together")
		}
		return cmdflag.NoOperands(operands)
	}
}

// runCache lists or clears the caches of hosts.
func runCache(e *cmdutil.Env, o *cacheOptions, _ []string) (int, error) {
	ctx, stop := e.Interruptible(context.Background())
	defer stop()

	hosts, err := o.requestCaches(ctx, e)
	if err != nil {
		return 0, err
	}
	if err := e.Print(o.JSON, hosts, formatCaches(hosts, e.Columns())); err != nil {
		return 0, err
	}

	status := cmdutil.ExitOK
	for _, host := range hosts {
		if host.Error != "" {
			status = e.Fail(errors.New(printable.Text(host.Name + ": " + host.Error)))
		} else if !o.JSON {
			e.Status("%s", printable.Text(summarizeCache(host, o.request.Clear)))
		}
	}
	return status, nil
}

// requestCaches lists or clears the caches of the selected hosts through this host's agent. If none
// is running, it starts a temporary agent to reach the other hosts.
func (o *cacheOptions) requestCaches(ctx context.Context, e *cmdutil.Env) ([]api.HostCache, error) {
	start := &agentcmd.LocalStart{LocalOptions: o.local, Wait: o.wait, Settle: 2 * agentcmd.SettleTime, AwaitOthers: true}
	if !o.request.All && len(o.request.On) == 0 {
		start.Refuse = errNoLocalAgent
	}

	cl, leave, err := agentcmd.ConnectOrStart(ctx, e, &o.Common, start)
	if errors.Is(err, errNoLocalAgent) && len(ownFiles(e)) > 0 {
		name, _ := os.Hostname() // the name is only for display
		return []api.HostCache{o.withOwnFiles(e, api.HostCache{Name: name, Entries: []api.CacheEntry{}})}, nil
	}
	if err != nil {
		return nil, err
	}
	defer leave()

	if o.request.On, err = resolveHosts(ctx, cl, o.request.On); err != nil {
		return nil, err
	}

	hosts, err := cl.Caches(ctx, o.request)
	if err != nil {
		return nil, err
	}
	if cl.Addr() == client.ThisProcess {
		return withoutTemporaryAgent(ctx, cl, hosts)
	}
	return o.addOwnFiles(ctx, e, cl, hosts)
}

var errNoLocalAgent = errors.New("no agent is running on this host; hint: select other hosts with -on or -all, or start an agent with: scagent agent")

func withoutTemporaryAgent(ctx context.Context, cl *client.Client, hosts []api.HostCache) ([]api.HostCache, error) {
	self, err := cl.Info(ctx)
	if err != nil {
		return nil, err
	}

	hosts = slices.DeleteFunc(hosts, func(host api.HostCache) bool { return host.ID == self.ID })
	if len(hosts) == 0 {
		return nil, errors.New("found no other hosts; hint: add -join ADDR, or find out why with: scagent doctor")
	}
	return hosts, nil
}

// formatCaches returns a table of the entries, or "" if there are none.
func formatCaches(hosts []api.HostCache, columns int) string {
	table := render.Table{{"HOST", "KIND", "SIZE", "LAST USE", "DETAILS"}}
	for _, host := range hosts {
		for _, entry := range joinUnlabelled(host.Entries) {
			lastUse := render.Time(entry.LastUse)
			if entry.InUse {
				lastUse = "in use"
			}
			table = append(table, []string{host.Name, entry.Kind, formatBytes(entry.Bytes), lastUse, entry.Label})
		}
	}

	if len(table) == 1 {
		return ""
	}
	return table.Within(columns)
}

// joinUnlabelled merges the entries of each kind that have no label, since nobody could tell their
// rows apart. It keeps the entries that are in use apart from the others, and sorts by size.
func joinUnlabelled(entries []api.CacheEntry) (joined []api.CacheEntry) {
	type group struct {
		kind  string
		inUse bool
	}
	places := map[group]int{}
	counts := map[group]int{}

	for _, entry := range entries {
		if entry.Label != "" {
			joined = append(joined, entry)
			continue
		}

		g := group{entry.Kind, entry.InUse}
		counts[g]++
		if counts[g] == 1 {
			places[g] = len(joined)
			joined = append(joined, entry)
			continue
		}

		all := &joined[places[g]]
		all.Label = fmt.Sprintf("%d entries without names", counts[g])
		all.Bytes += entry.Bytes
		if all.LastUse == nil || entry.LastUse != nil && entry.LastUse.After(all.LastUse.Time) {
			all.LastUse = entry.LastUse
		}
	}

	slices.SortStableFunc(joined, func(a, b api.CacheEntry) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return joined
}

func summarizeCache(host api.HostCache, cleared bool) string {
	if cleared {
		kept := render.If(host.Kept.Count > 0, ", and kept "+formatCacheSum(host.Kept)+" still in use")
		return fmt.Sprintf("%s: deleted %s%s", host.Name, formatCacheSum(host.Removed), kept)
	}

	cut := render.If(host.Kept.Count > len(host.Entries), fmt.Sprintf("; note: only the %d largest entries are listed", len(host.Entries)))
	budget := render.If(host.ID != "", " (limit "+formatBytes(host.BudgetBytes)+")")
	return fmt.Sprintf("%s: the cache contains %s%s%s", host.Name, formatCacheSum(host.Kept), budget, cut)
}

func formatCacheSum(sum api.CacheSum) string {
	if sum.Count == 0 {
		return "nothing"
	}
	return fmt.Sprintf("%s in %d %s", formatBytes(sum.Bytes), sum.Count, phrase.Plural(sum.Count, "entry", "entries"))
}

func formatBytes(n int64) string { return humanize.IBytes(uint64(n)) }
