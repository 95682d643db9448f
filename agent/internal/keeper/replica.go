package keeper

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/secret"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/store/journal"
)

const (
	// tickInterval is the time between heartbeats on a LAN. currentTick lengthens it for distant
	// keepers.
	tickInterval = 100 * time.Millisecond
	// electionTicks is the minimum number of ticks that a keeper waits for the leader before it
	// starts an election. It may wait up to twice as long.
	electionTicks = 10
	// maxEntryBytes is the size at which a log entry or a request with messages is full. The last
	// write or message can exceed it, because neither is split.
	maxEntryBytes = 1 << 20
	// stallLimit is how long the leader waits for its disk before it stops the keepers' node. By
	// then, the others have elected another leader.
	stallLimit = 5 * time.Second
	// endTicks is how many ticks a keeper keeps running after the user has ended the keepers, so
	// that the others learn of it.
	endTicks = 20
)

// replica is this host's member of Raft.
type replica struct {
	*Keeper
	*storage
	identity        // constant
	pool     string // the id of the keepers' node; constant
	files    *files
	dir      fs.FileInfo     // Config.Dir as it was when opened, for checkPlace; constant
	ctx      context.Context // canceled by close, or by a failure, which is then its cause
	fail     context.CancelCauseFunc
	wg       sync.WaitGroup
	keepers  jobs.Peers    // sends requests with proofHeader set
	work     chan func()   // functions for the run goroutine to call
	busy     wake.Signal   // wakes run when there are writes to propose or Raft may be ready
	leading  chan struct{} // a semaphore, held by a Term until it has closed the keepers' node

	leader atomic.Uint64        // the leader's Raft ID, or 0 if unknown
	term   atomic.Pointer[Term] // nil unless this host leads
	inUse  atomic.Bool          // it has exchanged entries or heartbeats with another keeper since it was opened

	// Only the run goroutine uses the fields below.
	node    *raft.RawNode
	ledAt   time.Time         // when this replica last had a leader; used by abstain
	senders map[uint64]string // node ids by Raft ID, for replying to a leader that isn't known yet
	peers   map[string]peer   // by node
	tail    tail
}

func openReplica(k *Keeper, prepare func(*storage) error) (r *replica, err error) {
	jc := journal.DefaultConfig()
	jc.Dir = k.journalDir()
	jc.Node = Name
	jc.Logger = k.cfg.Logger
	jc.FileBytes = 2 * maxEntryBytes // a file of its own would cost each large entry two more syncs
	j, err := journal.Open(jc)
	if err != nil {
		return nil, err
	}

	r = &replica{
		Keeper:  k,
		work:    make(chan func(), 1024),
		busy:    wake.New(),
		leading: make(chan struct{}, 1),
		senders: map[uint64]string{},
		peers:   map[string]peer{},
	}
	r.ctx, r.fail = context.WithCancelCause(k.ctx)
	if err := r.open(j, prepare); err != nil {
		r.fail(err)
		j.Close()
		return nil, err
	}

	r.wg.Go(r.run)
	r.wg.Go(r.tendFiles)
	return r, nil
}

func (r *replica) open(j *journal.Journal, prepare func(*storage) error) (err error) {
	if r.dir, err = os.Stat(r.cfg.Dir); err != nil {
		return err
	}
	if r.storage, err = newStorage(j, r.halt); err != nil {
		return err
	}
	if prepare != nil {
		if err := prepare(r.storage); err != nil {
			return err
		}
	}
	if err := r.load(); err != nil {
		return err
	}

	st := r.current()
	r.identity = st.identity
	r.keepers = jobs.Peers{Transport: r.cfg.Transport, Header: http.Header{proofHeader: {r.proof()}}}
	if len(r.Key) != ed25519.SeedSize {
		return errors.New("the keepers' shared key is damaged")
	}
	if r.pool, err = secret.NodeID(ed25519.NewKeyFromSeed(r.Key).Public()); err != nil {
		return err
	}

	r.node, err = raft.NewRawNode(&raft.Config{
		ID:                        r.ID,
		Storage:                   r.storage,
		Applied:                   st.Index,
		ElectionTick:              electionTicks,
		HeartbeatTick:             1,
		MaxSizePerMsg:             maxEntryBytes,
		MaxInflightMsgs:           256,
		MaxInflightBytes:          4 * maxEntryBytes,
		CheckQuorum:               true,
		PreVote:                   true,
		DisableProposalForwarding: true,
		StepDownOnRemoval:         true,
		Logger:                    &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	if err != nil {
		return err
	}
	if slices.Equal(st.Conf.Voters, []uint64{r.ID}) {
		r.node.Campaign() // the only voter need not wait
	}

	r.files, err = r.openFiles(j)
	return err
}

func (r *replica) close() {
	r.fail(context.Canceled)
	r.journal.Close() // first, since others may be blocked on it by a full disk; the log has any lost writes
	r.wg.Wait()
	r.files.store.Close()
}

// halt stops the replica after a failure. Its files stay.
func (r *replica) halt(err error) {
	if r.ctx.Err() == nil {
		r.log().Error("keeper: this keeper has stopped", "err", err)
	}
	r.fail(err)
}

// do runs f in the goroutine run, and waits for it.
func (r *replica) do(f func() error) error {
	result := make(chan error, 1)
	r.post(func() { result <- f() })
	select {
	case err := <-result:
		return err
	case <-r.ctx.Done():
		return context.Cause(r.ctx)
	}
}

// post queues f for the run goroutine, without waiting for it to be called.
func (r *replica) post(f func()) { wake.Put(r.ctx, r.work, f) }

// run drives Raft.
func (r *replica) run() {
	// Start at a random offset. Keepers that tick at the same moments split the vote in a tenth of
	// their elections.
	tick := time.NewTimer(rand.N(tickInterval))
	defer r.stepDown()
	r.endIfUnwanted()

	var retention retentionPair
	for r.ctx.Err() == nil {
		if err := r.advance(); err != nil {
			r.halt(err)
			return
		}

		select {
		case <-r.ctx.Done():
		case <-tick.C:
			tick.Reset(r.currentTick())
			r.node.Tick()
			r.flushIfIdle()
			r.trimTail()
			r.warnOfOwnRetention(&retention)
		case <-r.busy:
		case f := <-r.work:
			f()
			for range len(r.work) { // drain the queue, so that these calls share one disk write
				(<-r.work)()
			}
		}
	}
}

// advance proposes what the master has written, and carries out what Raft has decided.
func (r *replica) advance() error {
	r.followRole()
	if t := r.term.Load(); t != nil {
		t.propose()
	}

	if !r.node.HasReady() {
		return nil
	}

	rd := r.node.Ready()
	rd.Messages = r.abstain(rd.Messages)
	isAppend := func(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgApp }
	for _, m := range rd.Messages {
		if isAppend(m) { // the others write while the leader does (Ongaro, "Consensus", 2014, section 10.2.1)
			r.send(m)
		}
	}

	if err := r.saveWatched(&rd); err != nil {
		return err
	}
	if rd.MustSync { // a write to removed files must not count
		if err := r.checkPlace(); err != nil {
			return err
		}
	}

	for _, m := range rd.Messages {
		if !isAppend(m) {
			r.send(m)
		}
	}

	if err := r.apply(rd.CommittedEntries); err != nil {
		return err
	}
	r.node.Advance(rd)
	r.busy.Send() // there may be more to do, but let ticks have their turn
	return nil
}

// saveWatched saves rd. If that takes longer than stallLimit because the disk has stalled or is
// full, it ends the current Term, unless this host is the only voter.
func (r *replica) saveWatched(rd *raft.Ready) error {
	if t := r.term.Load(); t != nil && rd.MustSync && len(r.current().Conf.Voters) > 1 {
		defer time.AfterFunc(stallLimit, t.abort).Stop()
	}
	return r.save(rd)
}

// followRole starts a Term when Raft makes this host the leader, and ends it when the host stops
// leading.
func (r *replica) followRole() {
	s := r.node.BasicStatus()
	r.leader.Store(s.Lead)
	leads := s.RaftState == raft.StateLeader

	t := r.term.Load()
	isOver := t != nil && (!leads || t.number != s.GetTerm() || t.ctx.Err() != nil)
	if isOver {
		r.log().Info("keeper: this host is no longer the leader")
		r.stepDown()
		t = nil
	}

	if t == nil && leads {
		r.log().Info("keeper: this host is now the leader", "term", s.GetTerm())
		t = newTerm(r, s.GetTerm())
		r.term.Store(t)
		r.wg.Go(t.lead)
	}
}

func (r *replica) stepDown() {
	if t := r.term.Swap(nil); t != nil {
		t.abort()
	}
}

// apply hands committed entries to the journal.
func (r *replica) apply(entries []*raftpb.Entry) error {
	if len(entries) == 0 {
		return nil
	}

	st := r.current()
	rs := removeEntries(nil, st.Index, entries[len(entries)-1].GetIndex())
	for _, e := range entries {
		var err error
		if e.GetType() == raftpb.EntryConfChangeV2 {
			err = r.applyConf(&st.position, e.Data)
		} else {
			rs, err = st.applyRecords(rs, e.Data)
		}
		if err != nil {
			return fmt.Errorf("entry %d: %w", e.GetIndex(), err)
		}
		st.Index = e.GetIndex()
		st.Term = e.GetTerm()
	}

	r.files.apply(rs)
	r.setStateLater(st, rs...)

	for _, e := range entries {
		r.tail.count(e)
	}
	r.trimTail() // after the state, which is the snapshot for dropped entries

	if t := r.term.Load(); t != nil {
		t.committed(entries)
	}
	r.endIfUnwanted()
	return nil
}

// applyRecords decodes a log entry and appends its records to rs. A settings record is applied to p
// instead.
func (p *position) applyRecords(rs []journal.Record, data []byte) ([]journal.Record, error) {
	records, err := decodeRecords(data)
	for _, record := range records {
		if record.Kind != kindSettings {
			rs = append(rs, record)
			continue
		}
		p.Settings = Settings{}
		err = errors.Join(err, json.Unmarshal(record.Value, &p.Settings))
	}
	return rs, err
}

// applyConf applies a change of the Raft members. If the change adds a member, its Context field
// describes that member.
func (r *replica) applyConf(p *position, data []byte) error {
	change := &raftpb.ConfChangeV2{}
	if err := proto.Unmarshal(data, change); err != nil {
		return err
	}

	members := slices.Clone(p.Members)
	if len(change.Context) > 0 {
		members = append(members, member{})
		if err := json.Unmarshal(change.Context, &members[len(members)-1]); err != nil {
			return err
		}
	}

	p.Conf = confOf(r.node.ApplyConfChange(change))
	ids := slices.Concat(p.Conf.Voters, p.Conf.VotersOutgoing, p.Conf.Learners)
	p.Members = slices.DeleteFunc(members, func(m member) bool { return !slices.Contains(ids, m.ID) })
	return nil
}

// endIfUnwanted removes the replica if the user has ended the keepers.
func (r *replica) endIfUnwanted() {
	if st := r.current(); st.Index > 0 && len(st.Wanted) == 0 {
		r.retireEnded(r, endTicks*r.currentTick(), r.removeEnded)
	}
}

// step passes a message from node to Raft.
func (r *replica) step(node string, m *raftpb.Message) {
	if m.GetTo() != r.ID || r.ctx.Err() != nil {
		return
	}

	// The leader only tells us to commit entries that we have confirmed in its term. If we lack
	// them, this replica has lost state, and could also vote twice.
	last, _ := r.LastIndex()
	hasForgotten := m.GetCommit() > 0 && (m.GetCommit() > last || m.GetTerm() > r.vote.GetTerm())
	if m.GetType() == raftpb.MsgHeartbeat && hasForgotten {
		r.fail(errors.New("its copy went back to an earlier state, as if restored from a backup"))
		r.retireRestored(r)
		return
	}

	switch m.GetType() {
	case raftpb.MsgApp, raftpb.MsgAppResp, raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp:
		r.inUse.Store(true)
	}

	r.senders[m.GetFrom()] = node
	r.node.Step(m) // an error means that the sender is no member, or that the message is for the leader
}
