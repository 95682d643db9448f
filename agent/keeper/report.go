package keeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/blob"
)

// statusTimeout bounds the wait for the status of a host.
const statusTimeout = 2 * time.Second

// status is what a host says of itself. A host that is no keeper sets only the first fields.
type status struct {
	Format      int   // the newest that it knows
	FreeBytes   int64 // on its disk
	RetainBytes int64 // how much it would keep of ended jobs

	Pool         string // the node id of the member pool
	ID, Epoch    uint64
	Leads        bool
	Last         uint64 // the index of its last entry
	MissingFiles int
	FileBytes    int64
	Failure      string // why its replica has stopped
	Wanted       []Host

	err error // why it has not answered
}

func (k *Keeper) status() status {
	dir := filepath.Dir(k.cfg.Dir)
	s := status{Format: format, FreeBytes: k.cfg.FreeBytes(dir), RetainBytes: blob.DefaultCacheBytes(dir)}
	r := k.replica.Load()
	if r == nil {
		return s
	}
	s.Pool, s.ID, s.Epoch, s.Wanted = r.pool, r.ID, r.Epoch, r.current().Wanted
	s.Leads = r.term.Load() != nil
	s.Last, _ = r.LastIndex()
	s.MissingFiles, s.FileBytes = len(r.files.lacking()), r.files.store.Stats().Bytes
	if err := context.Cause(r.ctx); err != nil {
		s.Failure = err.Error()
	}
	return s
}

// statusesOf asks hosts for their status, and returns the answers by node.
func (k *Keeper) statusesOf(ctx context.Context, hosts []Host) map[string]status {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	answers := make([]status, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		if h.Node == k.cfg.Self.Node {
			answers[i] = k.status()
			continue
		}
		wg.Go(func() { answers[i].err = k.call(ctx, "", h.Node, "status", struct{}{}, &answers[i]) })
	}
	wg.Wait()
	all := map[string]status{}
	for i, h := range hosts {
		all[h.Node] = answers[i]
	}
	return all
}

// view is what the leader knows at one moment. The statuses are newer than the state.
type view struct {
	state
	pool     string
	statuses map[string]status // by node
}

// look asks all hosts that are or were keepers, and notes since when each lacks something.
func (t *Term) look(ctx context.Context) *view {
	v := &view{state: t.r.current(), pool: t.r.pool}
	hosts := uniqueHosts(v.Wanted, t.r.others(), []Host{t.r.cfg.Self})
	v.statuses = t.r.statusesOf(ctx, hosts)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, h := range hosts {
		if v.lacks(h) == "" {
			delete(t.lacking, h.Node)
		} else if t.lacking[h.Node].IsZero() {
			t.lacking[h.Node] = time.Now()
		}
	}
	return v
}

// newest returns the last member on a node.
func (p *position) newest(node string) (member, bool) {
	for _, m := range slices.Backward(p.Members) {
		if m.Node == node {
			return m, true
		}
	}
	return member{}, false
}

// lacks returns what a host lacks to be a full copy, or "".
func (v *view) lacks(h Host) string {
	s := v.statuses[h.Node]
	m, _ := v.newest(h.Node)
	switch {
	case s.err != nil:
		return "an answer: " + s.err.Error()
	case s.Pool != "" && s.Pool != v.pool:
		return "everything: " + errOtherPool.Error()
	case s.Failure != "":
		return "a working copy: " + s.Failure
	case s.FreeBytes < minFreeBytes:
		return fmt.Sprintf("disk space: %d bytes are free; free some space there", s.FreeBytes)
	case s.ID != m.ID || s.Last == 0:
		return "the copy of the jobs"
	case s.Last < v.Index:
		return fmt.Sprintf("%d %s", v.Index-s.Last, tasks.Plural(int(v.Index-s.Last), "entry", "entries"))
	case s.MissingFiles > 0:
		return fmt.Sprintf("%d %s", s.MissingFiles, tasks.Plural(s.MissingFiles, "file", "files"))
	}
	return ""
}

// serveReport returns the report of the leader.
func (k *Keeper) serveReport(ctx context.Context, _ struct{}) (api.Keepers, error) {
	t := k.leading()
	if t == nil {
		return api.Keepers{}, errNotLeader
	}
	v := t.look(ctx)
	report := api.Keepers{Majority: true, Running: t.master.Load() != nil, Keepers: []api.Keeper{}}
	var members []Host
	for _, m := range v.Members {
		members = append(members, m.Host)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	var problems []string
	if t.problem != nil {
		problems = append(problems, fmt.Sprintf("the member pool does not start on %s: %v", k.cfg.Self.Name, t.problem))
	}
	for _, h := range uniqueHosts(v.Wanted, members) {
		row := rowOf(h, v.statuses[h.Node])
		m, _ := v.newest(h.Node)
		switch {
		case !hasNode(v.Wanted, h.Node):
			row.State = api.KeeperLeaving
		case row.State == api.KeeperFollower && (!slices.Contains(v.Conf.Voters, m.ID) || m.ID != v.statuses[h.Node].ID):
			row.State = api.KeeperJoining
		}
		if row.Lacks = v.lacks(h); row.Lacks == "" && row.State == api.KeeperJoining {
			row.Lacks = "a vote"
		}
		if since, ok := t.lacking[h.Node]; ok {
			row.Since = &api.Time{Time: since}
		}
		if row.State == api.KeeperAway {
			problems = append(problems, fmt.Sprintf("the keeper %s is away; start its agent, or name another in its place with: scagent keep", h.Name))
		} else if row.Lacks != "" && row.Since != nil && time.Since(row.Since.Time) > lagLimit {
			problems = append(problems, fmt.Sprintf("the keeper %s lacks %s", h.Name, row.Lacks))
		}
		report.Keepers = append(report.Keepers, row)
	}
	report.Problem = strings.Join(problems, "; ")
	return report, nil
}

// lagLimit is how long a keeper may lack something before that is a problem.
const lagLimit = 10 * time.Second

var errNotLeader = errors.New("the keepers have just changed their leader; try again")

// leading returns the Term if this host leads.
func (k *Keeper) leading() *Term {
	if r := k.replica.Load(); r != nil {
		return r.term.Load()
	}
	return nil
}

func rowOf(h Host, s status) api.Keeper {
	row := api.Keeper{ID: h.Node, Name: h.Name, State: api.KeeperFollower, LastEntry: s.Last, MissingFiles: s.MissingFiles, FreeBytes: s.FreeBytes}
	switch {
	case s.err != nil:
		row.State = api.KeeperAway
	case s.Leads:
		row.State = api.KeeperLeader
	}
	return row
}

// Report describes the keepers of the pool. Any host may call it.
func (k *Keeper) Report(ctx context.Context) api.Keepers {
	report, _ := k.findLeader(ctx)
	return report
}

// findLeader returns the report, and the node of the leader if there is one. It does not wait for silent keepers once
// the leader has answered.
func (k *Keeper) findLeader(ctx context.Context) (report api.Keepers, leader string) {
	hosts := k.cfg.Announced()
	type answer struct {
		report api.Keepers
		node   string
	}
	answers := make(chan answer, len(hosts))
	var wg sync.WaitGroup
	defer wg.Wait()
	ask, cancel := context.WithTimeout(ctx, statusTimeout+time.Second)
	defer cancel()
	for _, h := range hosts {
		wg.Go(func() {
			report, _ := askHost(ask, k, h.Node, "report", struct{}{}, k.serveReport) // without Majority after an error
			answers <- answer{report, h.Node}
		})
	}
	for range hosts {
		if a := <-answers; a.report.Majority {
			return a.report, a.node
		}
	}
	return k.reportWithoutLeader(ctx, hosts), ""
}

// askHost calls a route of a node, which may be this one.
func askHost[In, Out any](ctx context.Context, k *Keeper, node, route string, in In, serve func(context.Context, In) (Out, error)) (out Out, err error) {
	if node == k.cfg.Self.Node {
		return serve(ctx, in)
	}
	err = k.call(ctx, "", node, route, in, &out)
	return out, err
}

// reportWithoutLeader describes the keepers by what those know that answer.
func (k *Keeper) reportWithoutLeader(ctx context.Context, hosts []Host) api.Keepers {
	report := api.Keepers{Keepers: []api.Keeper{}}
	statuses := k.statusesOf(ctx, hosts)
	var newest status
	for _, s := range statuses {
		if s.err == nil && cmp.Or(cmp.Compare(s.Epoch, newest.Epoch), cmp.Compare(s.Last, newest.Last)) > 0 {
			newest = s
		}
	}
	if len(newest.Wanted) > 0 {
		hosts = newest.Wanted
	}
	var away, here []string
	for _, h := range hosts {
		s, asked := statuses[h.Node]
		if !asked {
			s.err = errors.New("it is not in the pool")
		}
		row := rowOf(h, s)
		if row.Lacks = cmp.Or(s.Failure, "a leader"); s.err != nil {
			row.Lacks, away = "an answer: "+s.err.Error(), append(away, h.Name)
		} else {
			here = append(here, h.Name)
		}
		report.Keepers = append(report.Keepers, row)
	}
	switch {
	case len(hosts) == 0:
	case len(here) == 0:
		report.Problem = fmt.Sprintf("no keeper answers; start the agent on %s, or, if all are lost for good, forget their jobs with: scagent force-leave %s", strings.Join(away, ", "), Name)
	case len(here) <= len(away):
		report.Problem = fmt.Sprintf("the keepers have no majority; start the agent on %s, or, if those are lost for good, run on %s: scagent keep -recover", strings.Join(away, " or "), here[0])
	default:
		report.Problem = "the keepers have no leader at the moment; if that lasts, check that " + strings.Join(here, " and ") + " reach each other: scagent doctor"
	}
	return report
}
