package keeper

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// CheckCount returns an error unless a pool may have n keepers.
func CheckCount(n int) error {
	switch {
	case n == 2:
		return errors.New("can't use two keepers, because losing either would stop both; hint: choose one host or three")
	case n < 1 || n > 3:
		return fmt.Errorf("can't use %d keepers; note: each job waits for a majority of them, and three already survive the loss of any host; hint: choose one host or three", n)
	}
	return nil
}

// joinPatience is how long the leader waits for a newly chosen host to appear as a member, since it
// may have only just joined the pool.
const joinPatience = 5 * time.Second

// answerPatience is how long the leader keeps asking a newly chosen host that is alive, but whose
// responses time out.
const answerPatience = 10 * time.Second

var errNotLeader = errors.New("the keepers have just elected a new leader; hint: try again")

// changeRequest is the body of a POST to the "change" route.
type changeRequest struct {
	Settings      // Boot is ignored
	First    bool // the pool has no keepers yet
}

// Set makes the hosts in s.Wanted the pool's keepers, or ends the keepers if the list is empty. It
// returns once the request is on disk, and the leader then carries it out. Any host may call it. If
// s.RetainBytes isn't set, it defaults to the limit of the keeper with the smallest disk, or to
// the size of the files already stored if that is larger.
func (k *Keeper) Set(ctx context.Context, s Settings) error {
	report, leader := k.report(ctx)
	req := changeRequest{Settings: s, First: len(report.Keepers) == 0}
	switch {
	case req.First && len(s.Wanted) == 0:
		return nil
	case req.First:
		leader = s.Wanted[0].Node
	case leader == "":
		return errors.New(report.Problem)
	}

	_, err := askHost(ctx, k, leader, "change", k.serveChange, req)
	return err
}

func (k *Keeper) serveChange(ctx context.Context, req changeRequest) (none struct{}, err error) {
	if len(req.Wanted) > 0 {
		if err := k.checkHosts(ctx, &req.Settings); err != nil {
			return none, err
		}
	}
	if req.First {
		return none, k.begin(req.Settings)
	}

	var t *Term
	if r := k.replica.Load(); r != nil {
		t = r.term.Load()
	}
	if t == nil || t.Ended() {
		return none, errNotLeader
	}

	if len(req.Wanted) == 0 {
		t.set(&t.ending, errors.New("the keepers are shutting down; hint: try again"))
		if err := t.checkEnd(ctx); err != nil {
			t.set(&t.ending, nil)
			return none, err
		}
	}

	err = t.changeSettings(func(s *Settings) {
		req.Boot = s.Boot
		*s = req.Settings
	})
	if err == nil && t.Ended() {
		t.end() // the next Term won't start the keepers' node
	} else if m := t.master.Load(); err == nil && m != nil {
		(*m).SetRetain(req.Retain, req.RetainTasks, req.RetainBytes)
	}
	return none, err
}

// checkHosts returns an error if a host in s.Wanted can't become a keeper. It also fills in
// s.Releases, and the default for s.RetainBytes.
func (k *Keeper) checkHosts(ctx context.Context, s *Settings) error {
	if err := CheckCount(len(s.Wanted)); err != nil {
		return err
	}

	own := k.status()
	wake.Until(ctx, joinPatience/100, joinPatience, func() bool {
		isUnknown := func(h Host) bool { return !k.cfg.Alive(h.Node) && !hasNode(own.Wanted, h.Node) }
		return !slices.ContainsFunc(s.Wanted, isUnknown)
	})

	statuses := k.awaitStatuses(ctx, s.Wanted, own.Wanted)
	var limits []int64
	for _, h := range s.Wanted {
		st := statuses[h.Node]
		need := 2*minFreeBytes + own.FileBytes
		switch {
		case st.err != nil && hasNode(own.Wanted, h.Node): // an existing keeper stays, since it may come back
			continue
		case errors.Is(st.err, context.DeadlineExceeded):
			return fmt.Errorf("%s can't become a keeper: it didn't respond in time; hint: check its load and its network, and try again", h.Name)
		case st.err != nil:
			return fmt.Errorf("%s can't become a keeper: %v", h.Name, st.err)
		case st.Pool != "" && st.Pool != own.Pool:
			return fmt.Errorf("%s can't become a keeper: %w", h.Name, errOtherPool)
		case st.Pool == "" && st.FreeBytes < need:
			return fmt.Errorf("%s can't become a keeper: it has %d MiB of free disk space, but needs %d MiB; hint: free some space on that host", h.Name, st.FreeBytes>>20, need>>20)
		}

		if !hasNode(own.Wanted, h.Node) {
			if err := k.checkRelease(h.Name, st.Release); err != nil {
				return err
			}
		}
		limits = append(limits, st.RetainBytes)
	}
	s.Releases = releasesOf(uniqueHosts(s.Wanted, own.hosts()), statuses, own.Releases)

	if len(limits) == 0 {
		return errors.New("none of these hosts is responding; hint: choose a host that is in the pool")
	}
	if s.RetainBytes == 0 {
		s.RetainBytes = max(slices.Min(limits), own.FileBytes)
	}
	return nil
}

// awaitStatuses returns the status of each wanted host. It asks again while a new one is late, because the first
// request to a host includes a handshake, for which a busy host may need more than statusTimeout.
func (k *Keeper) awaitStatuses(ctx context.Context, wanted, current []Host) map[string]status {
	deadline := time.Now().Add(answerPatience)
	for {
		statuses := k.collectStatuses(ctx, view{}, wanted).statuses
		isLate := func(h Host) bool {
			timedOut := errors.Is(statuses[h.Node].err, context.DeadlineExceeded)
			return timedOut && k.cfg.Alive(h.Node) && !hasNode(current, h.Node)
		}

		mayWait := ctx.Err() == nil && time.Now().Before(deadline)
		if !mayWait || !slices.ContainsFunc(wanted, isLate) {
			return statuses
		}
	}
}

// begin makes this host the first keeper.
func (k *Keeper) begin(s Settings) error {
	k.changing.Lock()
	defer k.changing.Unlock()

	if err := k.checkReplace(0); err != nil || len(s.Wanted) == 0 {
		return err
	}

	key := make([]byte, ed25519.SeedSize)
	rand.Read(key) // never fails, see crypto/rand
	first := member{ID: 1, Host: k.cfg.Self}
	return k.create(state{
		identity: identity{ID: first.ID, Key: key},
		position: position{
			Index:    1,
			Term:     1,
			Conf:     conf{Voters: []uint64{first.ID}},
			Members:  []member{first},
			Settings: s,
		},
	})
}

// checkEnd returns an error if ending the keepers would lose tasks or files, or if one of the
// keepers would miss the change.
func (t *Term) checkEnd(ctx context.Context) error {
	m := t.master.Load()
	if m == nil {
		return errNotLeader
	}

	switch open, unfetched := (*m).Keeps(); {
	case open > 0:
		return fmt.Errorf("the keepers still have %d unfinished %s; hint: wait, or find and cancel %s with: scagent tasks",
			open, phrase.Plural(open, "task", "tasks"), phrase.Plural(open, "it", "them"))
	case unfetched > 0:
		return fmt.Errorf("the keepers still have the files of %d %s; hint: download them with: scagent fetch ID", unfetched, phrase.Plural(unfetched, "job", "jobs"))
	}

	v := t.inspectKeepers(ctx)
	for _, m := range v.Members {
		if v.statuses[m.Node].err != nil {
			return fmt.Errorf("keeper %s is away, and would miss this change; hint: start its agent, or first run: scagent keep %s", t.r.nameOf(m.Host), tasks.QuoteWord(t.r.cfg.Self.Name))
		}
	}
	return t.dismissFormer(v)
}

// dismissFormer tells the hosts that were just replaced to delete their replicas. Once the keepers
// have ended, there is no leader to do that, and the leftover replicas would make the pool wait for
// keepers.
func (t *Term) dismissFormer(v *view) error {
	for node, s := range v.statuses {
		isFormer := s.Pool == t.r.pool && v.memberOn(node).ID == 0 && !hasNode(v.Wanted, node)
		if !isFormer {
			continue
		}

		if err := t.assign(v, node, 0); err != nil {
			return fmt.Errorf("a former keeper still has its copy: %w; hint: try again", err)
		}
	}
	return nil
}

// recoveredBoot is the amount that Recover adds to Settings.Boot, so that it exceeds any boot
// number that the lost keepers might still use.
const recoveredBoot = 1 << 41

// Recover makes this host the only keeper, after the majority was lost for good. Jobs that only the others had are lost.
func (k *Keeper) Recover(ctx context.Context) error {
	k.awaitStart(ctx)

	if _, leader := k.report(ctx); leader != "" {
		return errors.New("nothing to recover: the keepers have a majority; hint: to replace one, list all three with: scagent keep HOST HOST HOST")
	}
	if journal.IsBackup(k.journalDir()) {
		if err := k.checkNoNewerCopy(ctx); err != nil {
			return err
		}
	}

	k.changing.Lock()
	defer k.changing.Unlock()

	if f := k.fault.Load(); f != nil {
		if f.isRecoverable() {
			return k.open(k.recoverSalvaged)
		}
		return fmt.Errorf("this host's copy of the jobs is unusable: %s; hint: check the keepers with: scagent keep", f.describe())
	}

	r := k.replica.Load()
	if r == nil {
		return errors.New("this host is not a keeper; hint: run this on one of the remaining keepers listed by: scagent keep")
	}
	if last, _ := r.LastIndex(); last == 0 || last < r.current().Whole {
		return errPartial
	}

	k.closeReplica()
	return k.open(func(s *storage) error { return s.recover(k.cfg.Self) })
}

// recover applies all entries, which may have been committed, and makes the host the only member.
func (s *storage) recover(self Host) error {
	entries, err := s.storedEntries()
	if err != nil {
		return err
	}

	st := s.current()
	for _, e := range entries {
		rs := []journal.Record{{Kind: kindEntry, ID: entryID(e.GetIndex())}}
		if e.GetType() == raftpb.EntryNormal {
			if rs, err = st.applyRecords(rs, e.Data); err != nil {
				return err
			}
		}

		st.Index = e.GetIndex()
		st.Term = e.GetTerm()
		if err := <-s.setState(st, rs...); err != nil {
			return err
		}
	}

	now := time.Now().UnixMilli() // if two survivors recover, the later one wins, and they do not remove each other
	st.Epoch = max(st.Epoch+1, uint64(now))
	st.Boot = max(st.Boot, now) + recoveredBoot
	st.Conf = conf{Voters: []uint64{st.ID}}
	st.Members = []member{{st.ID, self}}
	st.Wanted = []Host{self}
	return <-s.setState(st)
}
