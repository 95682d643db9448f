package keeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/blob"
)

// statusTimeout bounds the wait for the status of a host.
const statusTimeout = 2 * time.Second

// maxStatusPolls is how many milliseconds a keeper waits for an entry that is on its way, before it answers without it.
const maxStatusPolls = 100

// status is what a host says of itself. A host that is no keeper sets only the first fields.
type status struct {
	Format      int   // the newest that it knows
	FreeBytes   int64 // on its disk
	RetainBytes int64 // how much it would keep of ended jobs

	Pool         string // the node id of the member pool
	ID, Epoch    uint64
	Last         uint64 // the index of its last entry
	MissingFiles int
	FileBytes    int64
	Failure      string // why its replica has stopped
	position

	Leads, Runs bool                 // it leads; it runs the member pool
	Problem     string               // why it does not run the member pool
	Lacking     map[string]time.Time // see Term

	err error // why it has not answered
}

func (k *Keeper) status() status {
	dir := filepath.Dir(k.cfg.Dir)
	s := status{Format: format, FreeBytes: k.cfg.FreeBytes(dir), RetainBytes: blob.DefaultCacheBytes(dir)}
	r := k.replica.Load()
	if r == nil {
		return s
	}
	s.Pool, s.ID, s.Epoch, s.position = r.pool, r.ID, r.Epoch, r.current().position // before the files, which it may have listed
	s.Last, _ = r.LastIndex()
	s.MissingFiles, s.FileBytes = len(r.files.lacking()), r.files.store.Stats().Bytes
	if err := context.Cause(r.ctx); err != nil {
		s.Failure = err.Error()
	}
	if t := r.term.Load(); t != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		s.Leads, s.Runs, s.Lacking = true, t.master.Load() != nil, t.lacking
		if t.problem != nil {
			s.Problem = fmt.Sprintf("the member pool does not start on %s: %v", k.cfg.Self.Name, t.problem)
		}
	}
	return s
}

// serveStatus returns the status, if possible after an index was applied. Only then it counts the files up to there.
func (k *Keeper) serveStatus(ctx context.Context, index uint64) (status, error) {
	for range maxStatusPolls {
		if r := k.replica.Load(); r == nil || r.current().Index >= index || !wake.Wait(ctx, time.After(time.Millisecond)) {
			break
		}
	}
	return k.status(), nil
}

// statusesOf asks hosts for their status, see serveStatus. It returns the answers by node.
func (k *Keeper) statusesOf(ctx context.Context, hosts []Host, index uint64) map[string]status {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	all := map[string]status{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, h := range hosts {
		wg.Go(func() {
			var s status
			if h.Node == k.cfg.Self.Node {
				s, s.err = k.serveStatus(ctx, index)
			} else {
				s.err = k.call(ctx, h.Node, "status", index, &s)
			}
			mu.Lock()
			defer mu.Unlock()
			all[h.Node] = s
		})
	}
	wg.Wait()
	return all
}

// view is what the leader has applied at one moment, and the statuses of the hosts after that moment.
type view struct {
	position
	pool     string
	statuses map[string]status // by node
}

// look asks all hosts that are or were keepers, and notes since when each lacks something.
func (t *Term) look(ctx context.Context) *view {
	v := &view{position: t.r.current().position, pool: t.r.pool}
	hosts := uniqueHosts(v.Wanted, t.r.others(), []Host{t.r.cfg.Self})
	v.statuses = t.r.statusesOf(ctx, hosts, v.Index)
	t.mu.Lock()
	defer t.mu.Unlock()
	lacking := map[string]time.Time{}
	for _, h := range hosts {
		if v.lacks(h) != "" {
			lacking[h.Node] = cmp.Or(t.lacking[h.Node], time.Now())
		}
	}
	t.lacking = lacking
	return v
}

// lacks returns what a host lacks to be a full copy, or "".
func (v *view) lacks(h Host) string {
	s := v.statuses[h.Node]
	switch {
	case s.err != nil:
		return "an answer: " + s.err.Error()
	case s.Pool != "" && s.Pool != v.pool:
		return "everything: " + errOtherPool.Error()
	case s.Failure != "":
		return "a working copy: " + s.Failure
	case s.FreeBytes < minFreeBytes:
		return fmt.Sprintf("disk space: %d bytes are free; free some space there", s.FreeBytes)
	case s.ID != v.memberOn(h.Node).ID || s.Last == 0:
		return "the copy of the jobs"
	case s.Index < v.Index:
		return fmt.Sprintf("%d %s", v.Index-s.Index, tasks.Plural(int(v.Index-s.Index), "entry", "entries"))
	case s.MissingFiles > 0:
		return fmt.Sprintf("%d %s", s.MissingFiles, tasks.Plural(s.MissingFiles, "file", "files"))
	}
	return ""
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

// Report describes the keepers of the pool. Any host may call it.
func (k *Keeper) Report(ctx context.Context) api.Keepers {
	report, _ := k.report(ctx)
	return report
}

// survey asks the keepers. It returns the view of the leader with its status and node, or without a leader that of the
// newest replica.
func (k *Keeper) survey(ctx context.Context) (v *view, hosts []Host, best status, leader string) {
	announced := k.cfg.Announced()
	statuses := k.statusesOf(ctx, announced, 0)
	for node, s := range statuses {
		if s.Leads && s.Epoch >= best.Epoch && (s.Epoch > best.Epoch || !best.Leads || s.Index > best.Index) {
			best, leader = s, node
		} else if s.Epoch > best.Epoch || s.Epoch == best.Epoch && !best.Leads && s.Last > best.Last {
			best, leader = s, ""
		}
	}
	hosts = best.Wanted
	for _, m := range best.Members {
		hosts = uniqueHosts(hosts, []Host{m.Host})
	}
	if len(hosts) == 0 {
		hosts = announced
	}
	again := slices.DeleteFunc(slices.Clone(hosts), func(h Host) bool { return statuses[h.Node].err != nil })
	maps.Copy(statuses, k.statusesOf(ctx, again, best.Index))
	return &view{best.position, best.Pool, statuses}, hosts, best, leader
}

// report returns the report, and the node of the leader if there is one.
func (k *Keeper) report(ctx context.Context) (api.Keepers, string) {
	v, hosts, best, leader := k.survey(ctx)
	report := api.Keepers{Majority: best.Leads, Running: best.Runs, Keepers: []api.Keeper{}}
	var away, here []string
	problems := []string{best.Problem}
	for _, h := range hosts {
		s, since := v.statuses[h.Node], best.Lacking[h.Node]
		row := api.Keeper{ID: h.Node, Name: h.Name, State: api.KeeperFollower, Lacks: v.lacks(h), LastEntry: s.Last, MissingFiles: s.MissingFiles, FreeBytes: s.FreeBytes}
		switch {
		case best.Leads && !hasNode(v.Wanted, h.Node):
			row.State = api.KeeperLeaving
		case s.err != nil:
			row.State, away = api.KeeperAway, append(away, h.Name)
		case !best.Leads:
			row.Lacks, here = cmp.Or(s.Failure, "a leader"), append(here, h.Name)
		case h.Node == leader:
			row.State = api.KeeperLeader
		case !slices.Contains(v.Conf.Voters, s.ID), len(v.Conf.VotersOutgoing) > 0 && !slices.Contains(v.Conf.VotersOutgoing, s.ID):
			row.State, row.Lacks = api.KeeperJoining, cmp.Or(row.Lacks, "a vote")
		}
		if row.Lacks != "" && !since.IsZero() {
			row.Since = &api.Time{Time: since}
		}
		if row.State == api.KeeperAway {
			problems = append(problems, fmt.Sprintf("the keeper %s is away; start its agent, or name another in its place with: scagent keep", h.Name))
		} else if row.Since != nil && time.Since(since) > lagLimit {
			problems = append(problems, fmt.Sprintf("the keeper %s lacks %s", h.Name, row.Lacks))
		}
		report.Keepers = append(report.Keepers, row)
	}
	switch {
	case best.Leads || len(hosts) == 0:
		report.Problem = strings.TrimPrefix(strings.Join(problems, "; "), "; ")
	case len(here) == 0:
		report.Problem = fmt.Sprintf("no keeper answers; start the agent on %s, or, if all are lost for good, forget their jobs with: scagent force-leave %s", strings.Join(away, ", "), Name)
	case len(here) <= len(away):
		report.Problem = fmt.Sprintf("the keepers have no majority; start the agent on %s, or, if those are lost for good, run on %s: scagent keep -recover", strings.Join(away, " or "), here[0])
	default:
		report.Problem = "the keepers have no leader at the moment; if that lasts, check that " + strings.Join(here, " and ") + " reach each other: scagent doctor"
	}
	return report, leader
}
