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
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

const (
	// statusTimeout bounds the wait for the status of a host, and suspectTimeout for one that is not listed as alive.
	statusTimeout  = 2 * time.Second
	suspectTimeout = 250 * time.Millisecond
	// entryPatience is how long a keeper waits for an entry that is on its way, before it answers without it.
	entryPatience = 100 * time.Millisecond
)

// status is what a host reports about itself. A host that isn't a keeper sets only the fields above
// Pool.
type status struct {
	Format      int // the newest log entry format that it supports
	Release     release.Number
	FreeBytes   int64 // on its disk
	RetainBytes int64 // how many bytes of finished jobs it would keep

	HasCopy    bool            // it has a replica, possibly closed, or is Gone
	Gone       bool            // it remembers being a keeper, but started without a replica
	Lost       bool            // its replica is damaged, removed, salvaged or from a backup
	Remedy     string          // advice for an unusable replica, if no other keeper has a copy
	Aside      []api.CopyAside // replicas set aside on its disk
	Displaced  []string        // former keepers that have set their replicas aside
	Remembered []Host          // from Config.Remembered
	Ended      []endedSet      // sets of keepers that it knows have ended

	Pool         string // the id of the keepers' node
	ID, Epoch    uint64
	Last         uint64 // the index of its last entry
	MissingFiles int
	FileBytes    int64
	Failure      string // why its replica has stopped
	position

	Retention api.KeeperRetention // repeats Settings, whose RetainBytes the field above hides in JSON

	MaxRecordBytes int64  // from journal.MaxRetainedBytes
	NoRoom         string // why a missing file does not fit

	Leads, Runs bool                 // it is the leader; it is running the keepers' node
	Problem     string               // why it can't run the keepers' node
	Follows     string               // the node id of its leader, if it knows one
	Lacking     map[string]time.Time // on the leader: since when each keeper has been behind

	err error // why it has not answered
}

func (k *Keeper) status() status {
	k.keepRoomForLog()

	dir := filepath.Dir(k.cfg.Dir)
	s := status{Format: format, Release: k.cfg.Release, FreeBytes: k.freeBytes(), RetainBytes: blob.DefaultCacheBytes(dir)}
	k.describeCopy(&s)
	s.Ended = k.endedSets()

	r := k.replica.Load()
	if r == nil {
		return s
	}

	s.Pool = r.pool
	s.ID = r.ID
	s.Epoch = r.Epoch
	s.position = r.current().position // read before the files, so that they cover this position
	s.Retention = s.reportedRetention()
	s.Last, _ = r.LastIndex()
	s.Follows = s.member(r.leader.Load()).Node
	s.MissingFiles = len(r.files.lacking())
	s.FileBytes = r.files.store.Stats().Bytes
	s.MaxRecordBytes = journal.MaxRetainedBytes()
	s.NoRoom = r.fileWithoutRoom()
	if err := context.Cause(r.ctx); err != nil {
		s.Failure = err.Error()
	}

	if t := r.term.Load(); t != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		s.Leads = true
		s.Runs = t.master.Load() != nil
		s.Lacking = t.lacking
		if t.problem != nil {
			s.Problem = fmt.Sprintf("the member pool can't start on %s: %v", k.cfg.Self.Name, t.problem)
		}
	}
	return s
}

// serveStatus returns this host's status. It first waits briefly until the replica has applied
// index, because only then does the status count the files listed up to that index.
func (k *Keeper) serveStatus(ctx context.Context, index uint64) (status, error) {
	wake.Until(ctx, time.Millisecond, entryPatience, func() bool {
		r := k.replica.Load()
		return r == nil || r.current().Index >= index
	})
	return k.status(), nil
}

// view is a snapshot of the keepers: the status of one host, usually the leader, and the statuses
// that the hosts reported after that was taken.
type view struct {
	status
	statuses map[string]status // by node
	sets     []keeperSet       // set only by findLeader
}

// collectStatuses asks hosts for their status as of v.Index, and returns a copy of v with the
// responses. It skips hosts that have already failed to respond in v.
func (k *Keeper) collectStatuses(ctx context.Context, v view, hosts []Host) *view {
	answers := make([]status, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		answers[i].err = v.statuses[h.Node].err
		if answers[i].err == nil {
			wg.Go(func() { answers[i] = k.statusOf(ctx, h.Node, v.Index) })
		}
	}
	wg.Wait()

	v.statuses = map[string]status{}
	for i, h := range hosts {
		v.statuses[h.Node] = answers[i]
	}
	return &v
}

func (k *Keeper) statusOf(ctx context.Context, node string, index uint64) (s status) {
	timeout := statusTimeout
	if !k.cfg.Alive(node) {
		timeout = suspectTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout+k.travelTime(node))
	defer cancel()

	s, err := askHost(ctx, k, node, "status", k.serveStatus, index)
	s.err = err
	return s
}

// inspectKeepers asks all current and former keepers for their status, and records since when each
// has been behind.
func (t *Term) inspectKeepers(ctx context.Context) *view {
	own := status{Pool: t.r.pool, position: t.r.current().position}
	hosts := uniqueHosts(own.hosts(), t.r.cfg.Announced())
	v := t.r.collectStatuses(ctx, view{status: own}, hosts)

	t.mu.Lock()
	defer t.mu.Unlock()

	lacking := map[string]time.Time{}
	for _, h := range hosts {
		if v.deficiency(h) != "" {
			lacking[h.Node] = cmp.Or(t.lacking[h.Node], time.Now())
		}
	}
	t.lacking = lacking
	return v
}

// deficiency describes what host h lacks to be a complete, working copy. It returns "" if h lacks
// nothing.
func (v *view) deficiency(h Host) string {
	s := v.statuses[h.Node]
	switch {
	case errors.Is(s.err, context.DeadlineExceeded):
		return "contact: it isn't responding"
	case s.err != nil:
		return "contact: " + s.err.Error()
	case s.Pool != "" && s.Pool != v.Pool:
		return "everything: " + withoutHints.Replace(errOtherPool.Error())
	case s.Failure != "":
		return "a working copy: " + withoutHints.Replace(s.Failure)
	case s.FreeBytes < minFreeBytes:
		return fmt.Sprintf("%s: only %d bytes are free", lacksSpace, s.FreeBytes)
	case s.ID != v.memberOn(h.Node).ID || s.Last == 0:
		return "the copy of the jobs"
	case s.Index < v.Index:
		return fmt.Sprintf("%d %s", v.Index-s.Index, phrase.Plural(int(v.Index-s.Index), "entry", "entries"))
	case s.NoRoom != "":
		return "space for a file: " + withoutHints.Replace(s.NoRoom)
	case s.MissingFiles > 0:
		return fmt.Sprintf("%d %s", s.MissingFiles, phrase.Plural(s.MissingFiles, "file", "files"))
	}
	return ""
}

// lagLimit is how long a keeper may lack something before that is a problem.
const lagLimit = 10 * time.Second

// Report describes the keepers of the pool. Any host may call it.
func (k *Keeper) Report(ctx context.Context) api.Keepers {
	report, _ := k.report(ctx)
	return report
}

// findLeader asks the keepers for their status. It returns the leader's view, the keepers, and the
// leader's node id. If there is no leader, it returns the view of the most up-to-date replica.
func (k *Keeper) findLeader(ctx context.Context) (v *view, hosts []Host, leader string) {
	announced := k.cfg.Announced()
	v = k.collectStatuses(ctx, view{}, announced)
	v.chooseSet(announced, k.cfg.Self.Node)
	leader = v.adoptNewest()
	hosts = v.hosts()
	if len(hosts) == 0 {
		hosts = announced
	}

	v = k.collectStatuses(ctx, *v, hosts)
	if leader == "" { // an election may have ended while the first request waited for the old leader
		leader = v.adoptNewest()
	}
	return v, hosts, leader
}

// adoptNewest copies the leader's status into v, and returns the leader's node id. If there is no
// leader, it copies the status of the most up-to-date replica, and returns "".
func (v *view) adoptNewest() (leader string) {
	for node, s := range v.statuses {
		newerEpoch := s.Epoch > v.Epoch
		sameEpoch := s.Epoch == v.Epoch
		betterLeader := s.Leads && (newerEpoch || sameEpoch && (!v.Leads || s.Index > v.Index))
		newerReplica := newerEpoch || sameEpoch && !v.Leads && s.Last > v.Last

		switch {
		case betterLeader:
			v.status = s
			leader = node
		case newerReplica:
			v.status = s
			leader = ""
		}
	}
	return leader
}

// report returns the report, and the node of the leader if there is one.
func (k *Keeper) report(ctx context.Context) (api.Keepers, string) {
	v, hosts, leader := k.findLeader(ctx)
	hosts = k.withCurrentNames(hosts)
	silentLeader, followers := v.silentLeader(hosts)
	ledOutOfReach := !v.Leads && len(followers) > 0

	report := api.Keepers{Majority: v.Leads || ledOutOfReach, Running: v.Runs, Keepers: []api.Keeper{}}
	report.StartFailed = v.Problem != ""
	if len(v.Wanted) > 0 {
		report.Retention = v.Retention
	}

	var away, here []string
	problems := []string{v.Problem}
	for _, h := range hosts {
		s := v.statuses[h.Node]
		since := v.Lacking[h.Node]
		row := api.Keeper{
			ID:           h.Node,
			Name:         h.Name,
			State:        api.KeeperFollower,
			Lacks:        v.deficiency(h),
			LastEntry:    s.Last,
			MissingFiles: s.MissingFiles,
			FreeBytes:    s.FreeBytes,
		}
		if s.err != nil && !k.cfg.Alive(h.Node) {
			row.Lacks = "contact: it is off or unreachable"
		}

		switch {
		case v.Leads && !hasNode(v.Wanted, h.Node):
			row.State = api.KeeperLeaving
		case s.err != nil:
			row.State = api.KeeperAway
			away = append(away, h.Name)
		case ledOutOfReach && s.Follows == silentLeader.Node: // it is a follower
		case !v.Leads && v.hasNoCopy(h):
			row.Lacks = "the copy of the jobs"
			here = append(here, h.Name)
		case !v.Leads:
			row.Lacks = "a leader"
			if s.Failure != "" {
				row.Lacks = "a working copy: " + withoutHints.Replace(s.Failure)
			}
			here = append(here, h.Name)
		case h.Node == leader:
			row.State = api.KeeperLeader
		case !slices.Contains(v.Conf.Voters, s.ID), len(v.Conf.VotersOutgoing) > 0 && !slices.Contains(v.Conf.VotersOutgoing, s.ID):
			row.State = api.KeeperJoining
			row.Lacks = cmp.Or(row.Lacks, "a vote")
		}

		if row.Lacks != "" && !since.IsZero() {
			row.Since = &api.Time{Time: since}
		}
		if row.State == api.KeeperAway {
			problems = append(problems, v.silentKeeperProblem(h))
		} else if row.Since != nil && time.Since(since) > lagLimit {
			problems = append(problems, fmt.Sprintf("keeper %s lacks %s", h.Name, row.Lacks))
		}
		report.Keepers = append(report.Keepers, row)
	}

	switch {
	case v.Leads || len(hosts) == 0:
		report.Problem = strings.TrimPrefix(strings.Join(problems, nextProblem), nextProblem)
	case ledOutOfReach:
		report.Problem = silentLeaderProblem(silentLeader, followers)
	default:
		report.Problem = noLeaderProblem(here, away)
	}
	k.addCopies(ctx, &report, v, hosts)
	return report, leader
}
