package keeper

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/release"
)

// These kinds of journal records are used in addition to the master's. Kinds below kindState are
// replicated.
const (
	kindFile     journal.Kind = 48 // a file that all keepers keep, keyed by the first half of its hash
	kindSettings journal.Kind = 49 // new Settings; occurs only in log entries
	kindState    journal.Kind = 64 // the replica's state, under the zero ID
	kindVote     journal.Kind = 65 // Raft's hard state, under the zero ID
	kindEntry    journal.Kind = 66 // a log entry that isn't applied yet, keyed by its index
)

var errNoState = errors.New("the replica has no state")

// Settings is the keepers' configuration, which is replicated through the log.
type Settings struct {
	Wanted []Host // the keepers that the user has chosen; empty ends the keepers
	Boot   int64  // increases each time the keepers' node starts

	// These limit how many finished jobs are kept, as in master.Config. They are replicated because
	// a new leader with limits of its own would remove files.
	Retain      time.Duration
	RetainTasks int
	RetainBytes int64

	// Releases is the release that each keeper last reported, by node id.
	Releases map[string]release.Number `json:",omitempty"`
}

// member is a voter or a learner of Raft. A host gets a new ID whenever it begins with an empty replica.
type member struct {
	ID uint64
	Host
}

// conf is a raftpb.ConfState that may be copied. Its JSON form is part of the stored state.
type conf struct {
	Voters         []uint64 `json:"voters,omitempty"`
	Learners       []uint64 `json:"learners,omitempty"`
	VotersOutgoing []uint64 `json:"voters_outgoing,omitempty"`
	LearnersNext   []uint64 `json:"learners_next,omitempty"`
	AutoLeave      bool     `json:"auto_leave"`
}

func confOf(s *raftpb.ConfState) conf {
	return conf{
		Voters:         s.Voters,
		Learners:       s.Learners,
		VotersOutgoing: s.VotersOutgoing,
		LearnersNext:   s.LearnersNext,
		AutoLeave:      s.GetAutoLeave(),
	}
}

func (c conf) forRaft() *raftpb.ConfState {
	return &raftpb.ConfState{
		Voters:         c.Voters,
		Learners:       c.Learners,
		VotersOutgoing: c.VotersOutgoing,
		LearnersNext:   c.LearnersNext,
		AutoLeave:      &c.AutoLeave,
	}
}

// position describes the replica after an entry of the log. It is the data of a snapshot of Raft.
type position struct {
	Index, Term uint64
	Conf        conf
	Members     []member // the members in Conf, newest last
	Settings
}

// member returns the member with an ID, or the zero value.
func (p *position) member(id uint64) member {
	return p.newest(func(m member) bool { return m.ID == id })
}

// memberOn returns the newest member on a node, or the zero value.
func (p *position) memberOn(node string) member {
	return p.newest(func(m member) bool { return m.Node == node })
}

func (p *position) newest(matches func(member) bool) member {
	for _, m := range slices.Backward(p.Members) {
		if matches(m) {
			return m
		}
	}
	return member{}
}

// hosts returns the wanted keepers, and then the hosts of the other members.
func (p *position) hosts() []Host {
	hosts := slices.Clone(p.Wanted)
	for _, m := range p.Members {
		hosts = append(hosts, m.Host)
	}
	return uniqueHosts(hosts)
}

// identity is what a host gets when it becomes a keeper.
type identity struct {
	ID    uint64
	Key   []byte // the seed of the key of the keepers' node
	Epoch uint64 // when the keepers were last recovered, in Unix milliseconds; 0: never
	Since uint64 // the leader's applied index at the time; older leaders don't know this ID
}

// state is a replica's persistent state, stored as the record of kindState.
type state struct {
	identity
	position
	// Whole is the log index from which the records are consistent again after receiving a copy.
	// copy.go explains why.
	Whole uint64
}

// storage is the raft.Storage of a replica. Only the goroutine of the replica changes it.
type storage struct {
	*raft.MemoryStorage
	journal *journal.Journal
	stop    func(error) // stops the replica
	vote    *raftpb.HardState
	savedAt time.Time // when the last entry was saved

	mu      sync.Mutex // guards the fields below
	state   state
	applied chan struct{} // closed when the journal has the records of state.Index
}

func newStorage(j *journal.Journal, stop func(error)) (*storage, error) {
	s := &storage{
		MemoryStorage: raft.NewMemoryStorage(),
		journal:       j,
		stop:          stop,
		vote:          &raftpb.HardState{},
		applied:       make(chan struct{}),
	}
	close(s.applied)

	b, err := j.Get(kindState, tasks.ID{})
	if err == nil {
		err = json.Unmarshal(b, &s.state)
	}
	if err == nil {
		b, err = j.Get(kindVote, tasks.ID{})
	}
	if err == nil {
		err = proto.Unmarshal(b, s.vote)
	}
	if errors.Is(err, journal.ErrNone) {
		err = nil
	}
	return s, err
}

// current returns the state.
func (s *storage) current() state {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

// awaitApplied returns when reads of the journal see all entries that were applied.
func (s *storage) awaitApplied() {
	s.mu.Lock()
	applied := s.applied
	s.mu.Unlock()

	s.journal.Flush()
	<-applied
}

// setState replaces the state, and writes it together with records. The channel gets the result.
func (s *storage) setState(st state, rs ...journal.Record) <-chan error {
	defer s.journal.Flush()
	return s.setStateLater(st, rs...)
}

// setStateLater is like setState, but delays the write, which is safe for records that are already
// on disk in the log. They are synced along with the next entry, or earlier if a reader needs them
// or no entry follows within idleFlushDelay.
func (s *storage) setStateLater(st state, rs ...journal.Record) <-chan error {
	b, _ := json.Marshal(&st) // cannot fail for these fields
	applied := make(chan struct{})
	result := make(chan error, 1)

	s.mu.Lock()
	s.state = st
	s.applied = applied
	s.mu.Unlock()

	s.journal.WriteLater(func(err error) {
		result <- err
		if err != nil {
			s.stop(err) // later entries must not be applied without these
		}
		close(applied)
	}, append(rs, journal.Record{Kind: kindState, Value: b})...)
	return result
}

const idleFlushDelay = 2 * time.Second

// flushIfIdle writes the records that setStateLater has delayed, if no entry has been saved for
// idleFlushDelay.
func (s *storage) flushIfIdle() {
	if time.Since(s.savedAt) >= idleFlushDelay {
		s.journal.Flush()
	}
}

// storedEntries returns the entries in the journal.
func (s *storage) storedEntries() (entries []*raftpb.Entry, err error) {
	err = s.journal.Scan(kindEntry, tasks.ID{}, func(_ tasks.ID, b []byte) error {
		e := &raftpb.Entry{}
		err := proto.Unmarshal(b, e)
		entries = append(entries, e)
		return err
	})
	return entries, err
}

// load initializes the in-memory Raft storage from the journal.
func (s *storage) load() error {
	st := s.current()
	if st.ID == 0 {
		return errNoState
	}

	if st.Index > 0 {
		s.ApplySnapshot(st.snapshot()) // only fails for an outdated snapshot
	}

	entries, err := s.storedEntries()
	if err != nil {
		return err
	}

	s.vote.Term = new(max(s.vote.GetTerm(), st.Term))
	s.vote.Commit = new(max(s.vote.GetCommit(), st.Index))
	return errors.Join(s.Append(entries), s.SetHardState(s.vote))
}

// Snapshot implements raft.Storage. The snapshot contains only the position. sendCopy adds the
// records when the message is sent.
func (s *storage) Snapshot() (*raftpb.Snapshot, error) {
	st := s.current()
	return st.snapshot(), nil
}

func (p *position) snapshot() *raftpb.Snapshot {
	b, _ := json.Marshal(p) // cannot fail for these fields
	return &raftpb.Snapshot{
		Data:     b,
		Metadata: &raftpb.SnapshotMetadata{Index: new(p.Index), Term: new(p.Term), ConfState: p.Conf.forRaft()},
	}
}

// entryID returns the ID of the record of an entry.
func entryID(index uint64) (id tasks.ID) {
	binary.BigEndian.PutUint64(id[8:], index)
	return id
}

// removeEntries appends to rs the records that delete the log entries from after+1 through last.
func removeEntries(rs []journal.Record, after, last uint64) []journal.Record {
	for i := after + 1; i <= last; i++ {
		rs = append(rs, journal.Record{Kind: kindEntry, ID: entryID(i)})
	}
	return rs
}

// save stores what Raft needs on disk before it answers.
func (s *storage) save(rd *raft.Ready) error {
	if !raft.IsEmptyHardState(rd.HardState) {
		s.vote = rd.HardState
	}
	if !raft.IsEmptySnap(rd.Snapshot) {
		if err := s.saveSnapshot(rd.Snapshot); err != nil {
			return err
		}
	}
	if !rd.MustSync {
		return nil
	}

	vote, _ := proto.Marshal(s.vote) // messages of Raft always marshal
	rs := []journal.Record{{Kind: kindVote, Value: vote}}
	for _, e := range rd.Entries {
		b, _ := proto.Marshal(e)
		rs = append(rs, journal.Record{Kind: kindEntry, ID: entryID(e.GetIndex()), Value: b})
	}
	if n := len(rd.Entries); n > 0 { // they may replace a longer log
		last, _ := s.LastIndex()
		rs = removeEntries(rs, rd.Entries[n-1].GetIndex(), last)
	}

	result := make(chan error, 1)
	s.journal.Write(func(err error) { result <- err }, rs...) // waits while the disk is full, until the journal is closed
	if err := <-result; err != nil {
		return err
	}
	s.savedAt = time.Now()
	return s.Append(rd.Entries)
}

// saveSnapshot replaces the log by a snapshot whose records have arrived.
func (s *storage) saveSnapshot(snap *raftpb.Snapshot) error {
	st := s.current()
	last, _ := s.LastIndex()
	rs := removeEntries(nil, st.Index, last)

	st.position = position{}
	if err := json.Unmarshal(snap.Data, &st.position); err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	return errors.Join(<-s.setState(st, rs...), s.ApplySnapshot(snap))
}
