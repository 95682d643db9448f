package keeper

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/journal"
)

const (
	// reconcileInterval is the time between two inspections of the keepers by the leader.
	reconcileInterval = 500 * time.Millisecond
	// sweepRounds is how many inspections pass between two searches for files that are no longer
	// needed.
	sweepRounds = 10
	// minFreeBytes is the free space that a keeper needs in order to accept new jobs. Jobs that are
	// already running may use it.
	minFreeBytes = 32 << 20
)

// reconcile is the leader's maintenance loop. It inspects the keepers, and changes the Raft members
// step by step to match the hosts that the user wants.
func (t *Term) reconcile() {
	for round := 0; !t.Ended(); round++ {
		v := t.inspectKeepers(t.ctx)
		t.checkSpace(v)
		t.noteSpace(v)
		t.handOver()
		if m := t.master.Load(); m != nil && !(*m).ReadsAll() {
			t.yield(v)
		}

		if err := errors.Join(t.noteReleases(v), t.takeStep(v)); err != nil {
			t.r.log().Debug("keeper: the keepers were not changed", "err", err)
		}
		if round%sweepRounds == 0 {
			t.sweep()
		}

		if !wake.Wait(t.ctx, time.After(reconcileInterval)) {
			return
		}
	}
}

// checkSpace makes Try reject writes while a majority of the keepers is short of disk space.
func (t *Term) checkSpace(v *view) {
	var err error
	hasSpace := func(id uint64) bool {
		m := v.member(id)
		s := v.statuses[m.Node]
		if s.err == nil && s.FreeBytes < minFreeBytes {
			err = fmt.Errorf("%w: keeper %s has only %d bytes free; hint: free some space on that host", journal.ErrFull, t.r.nameOf(m.Host), s.FreeBytes)
		}
		return s.err == nil && s.FreeBytes >= minFreeBytes
	}

	if v.majority(hasSpace) {
		err = nil
	}
	t.set(&t.full, err)
}

// takeStep makes the next change needed to reach the wanted set of keepers, if there is one.
func (t *Term) takeStep(v *view) error {
	// The leader may have lost its own copy during the inspection. Only another leader can replace that.
	if own, asked := v.statuses[t.r.cfg.Self.Node]; asked && own.err == nil && own.ID != t.r.ID {
		return ErrDeposed
	}

	if len(v.Conf.VotersOutgoing) > 0 { // Raft is still completing the last change
		return nil
	}

	var target []uint64
	var errs error
	for _, h := range v.Wanted {
		m := v.memberOn(h.Node)
		s := v.statuses[h.Node]
		switch {
		case s.err == nil && (m.ID == 0 || s.ID != m.ID):
			err := t.adopt(v, h)
			if err == nil {
				return nil
			}
			errs = errors.Join(errs, err)
		case m.ID != 0:
			target = append(target, m.ID)
		}
	}
	if len(target) < len(v.Wanted) {
		return errs
	}

	if changes := v.changesTo(target); len(changes) > 0 {
		return t.change(&raftpb.ConfChangeV2{Changes: changes})
	}
	return t.dismiss(v)
}

// adopt gives a host an empty replica, and makes it a learner.
func (t *Term) adopt(v *view, h Host) error {
	m := member{ID: 2 + rand.Uint64N(1<<62), Host: h} // the first keeper has ID 1
	if err := t.assign(v, h.Node, m.ID); err != nil {
		return errors.Join(err, t.commit()) // advance the index, since a host that got this ID only accepts another from a later index
	}

	t.r.log().Info("keeper: adding a keeper", logs.Quoted("name", h.Name))
	b, _ := json.Marshal(m) // cannot fail for these fields
	return t.change(&raftpb.ConfChangeV2{
		Context: b,
		Changes: []*raftpb.ConfChangeSingle{m.change(raftpb.ConfChangeAddLearnerNode)},
	})
}

// change returns a change of the Raft configuration that applies to m.
func (m member) change(kind raftpb.ConfChangeType) *raftpb.ConfChangeSingle {
	return &raftpb.ConfChangeSingle{Type: &kind, NodeId: &m.ID}
}

// changesTo returns the Raft configuration changes that make target the only members, all of them
// voters. It returns none until every new voter, and a majority of target, is fully up to date.
func (v *view) changesTo(target []uint64) (changes []*raftpb.ConfChangeSingle) {
	complete := func(id uint64) bool { return v.deficiency(v.member(id).Host) == "" }
	for _, m := range v.Members {
		switch {
		case !slices.Contains(target, m.ID):
			changes = append(changes, m.change(raftpb.ConfChangeRemoveNode))
		case slices.Contains(v.Conf.Voters, m.ID):
		case !complete(m.ID):
			return nil
		default:
			changes = append(changes, m.change(raftpb.ConfChangeAddNode))
		}
	}

	next := position{Conf: conf{Voters: target}}
	if !next.majority(complete) {
		return nil
	}
	return changes
}

// change proposes a change of the members, and returns when it is applied or dropped.
func (t *Term) change(c *raftpb.ConfChangeV2) error {
	err := t.r.do(func() error {
		if t.r.term.Load() != t {
			return ErrDeposed
		}
		return t.r.node.ProposeConfChange(c)
	})
	if err != nil {
		return err
	}
	return t.commit()
}

// dismiss tells former keepers to delete their replicas, once no current keeper could need a file
// from them.
func (t *Term) dismiss(v *view) (err error) {
	needed := slices.ContainsFunc(v.Wanted, func(h Host) bool { return v.deficiency(h) != "" })
	for node, s := range v.statuses {
		if v.memberOn(node).ID != 0 {
			continue
		}

		// These hosts have nothing that the keepers could fetch, and set their copies aside.
		displaced := s.Lost || s.Pool == t.r.pool && s.Epoch < t.r.Epoch
		if displaced {
			t.r.noteDisplaced(node)
		}
		if displaced || s.Pool == t.r.pool && !needed {
			err = errors.Join(err, t.assign(v, node, 0))
		}
	}
	return err
}

// assignment is the body of a POST to the "assign" route.
type assignment struct {
	identity
	Replaces uint64 // the Raft ID that the leader last saw on that host, or 0
}

// assign tells node to start an empty replica with the given Raft ID. If id is 0, the node just
// gives up its replica.
func (t *Term) assign(v *view, node string, id uint64) error {
	ctx, cancel := context.WithTimeout(t.ctx, 5*sendTimeout)
	defer cancel()

	a := assignment{
		identity: identity{ID: id, Key: t.r.Key, Epoch: t.r.Epoch, Since: v.Index},
		Replaces: v.statuses[node].ID,
	}
	return jobs.Peers{Transport: t.r.cfg.Transport}.Call(ctx, http.MethodPost, node, Path+"assign", a, nil)
}

// serveAssign replaces the replica as the leader demands. A deposed leader must not remove what a later one has made.
func (k *Keeper) serveAssign(_ context.Context, id assignment) (none struct{}, err error) {
	k.changing.Lock()
	defer k.changing.Unlock()

	if err := k.checkAssignment(id); err != nil {
		return none, err
	}
	if err := k.makeWay(id.Epoch); err != nil {
		return none, err
	}
	if id.ID == 0 {
		return none, nil
	}
	return none, k.create(state{identity: id.identity})
}

// checkAssignment returns an error unless the sender of an assignment may replace the replica. The caller holds k.changing.
func (k *Keeper) checkAssignment(id assignment) error {
	if f := k.fault.Load(); f != nil && id.Replaces == 0 {
		return k.checkLost(f)
	}
	if err := k.checkReplace(id.Replaces); err != nil {
		return err
	}

	switch r := k.replica.Load(); {
	case r == nil:
		return nil
	case !bytes.Equal(r.Key, id.Key):
		return errOtherPool
	case id.Epoch < r.Epoch || id.Epoch == r.Epoch && id.Since <= r.Since:
		return errors.New("the sender is no longer the leader")
	}
	return nil
}

var errOtherPool = errors.New("it already belongs to another set of keepers, chosen while these were away; hint: end that set by running this on that host: scagent keep -none")
