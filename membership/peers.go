package membership

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/wake"
)

const (
	// rejoinInterval is the time between attempts to reach absent peers. Each attempt tries at
	// least one peer, even if all of them are backing off, so that the parts of a partitioned pool
	// usually reunite within half a minute after the partition heals.
	rejoinInterval = 10 * time.Second
	rejoinPeers    = 3 // tried per round
	startPeers     = 8 // tried at the start, when all peers are absent

	saveDelay = 2 * time.Second // between a change and saving it
)

// rejoinPauses is the backoff between attempts to reach one absent member.
var rejoinPauses = backoff.Pauses{First: 10 * time.Second, Max: 5 * time.Minute}

// peer is a known member.
type peer struct {
	addrs   []netip.AddrPort // its last endpoints; never modified in place
	seen    time.Time        // when it was last present
	present bool

	backoff time.Duration
	next    time.Time // earliest next attempt, except when too few peers are due
}

// peers are the known members that have not left. Absent ones are tried again, also after a restart.
type peers struct {
	config  *Config
	changed wake.Signal // the file must be saved

	mu   sync.Mutex // guards the fields below
	byID map[string]*peer
}

func newPeers(c *Config) *peers {
	return &peers{config: c, changed: wake.New(), byID: make(map[string]*peer)}
}

// update records the current state of a member.
func (ps *peers) update(m *Member, now time.Time) {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	pr := ps.byID[m.ID]
	switch {
	case m.Status == Left:
		if pr == nil {
			return
		}
		delete(ps.byID, m.ID)
	case m.Status.Present():
		if pr != nil && pr.present && slices.Equal(pr.addrs, m.Endpoints) {
			return
		}
		ps.byID[m.ID] = &peer{addrs: m.Endpoints, seen: now, present: true}
	default:
		if pr == nil || !pr.present {
			return
		}
		pr.present = false
		pr.seen = now
	}

	ps.changed.Send()
}

// nextTargets returns the addresses of up to n absent peers to try now, the longest overdue first. If
// fewer than n are due, it adds a random one. It skips peers whose addresses are in present, the
// addresses of present members. It also forgets the peers that have been absent for longer than
// Config.RejoinTTL, and the longest absent ones beyond maxAbsent.
func (ps *peers) nextTargets(n int, present map[netip.AddrPort]bool, now time.Time) []netip.AddrPort {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	// Forget the peers that have been absent for too long, or are too many.
	seen := make(map[string]time.Time)
	for id, pr := range ps.byID {
		switch {
		case pr.present:
		case now.Sub(pr.seen) > ps.config.RejoinTTL:
			delete(ps.byID, id)
			ps.changed.Send()
		default:
			seen[id] = pr.seen
		}
	}
	for _, id := range excessAbsent(seen) {
		delete(ps.byID, id)
		delete(seen, id)
		ps.changed.Send()
	}

	// Skip the peers at whose address a member is present.
	var away []*peer
	for id := range seen {
		pr := ps.byID[id]
		if !slices.ContainsFunc(pr.addrs, func(a netip.AddrPort) bool { return present[a] }) {
			away = append(away, pr)
		}
	}
	if len(away) == 0 {
		return nil
	}

	// Choose the longest overdue peers.
	due := slices.DeleteFunc(slices.Clone(away), func(pr *peer) bool { return now.Before(pr.next) })
	shuffle(due)
	slices.SortStableFunc(due, func(a, b *peer) int { return a.next.Compare(b.next) })
	due = due[:min(len(due), n)]
	if len(due) < n {
		due = append(due, away[rand.IntN(len(away))])
	}

	addrs := make([]netip.AddrPort, 0, len(due))
	for _, pr := range due {
		if slices.Contains(addrs, pr.addrs[0]) {
			continue
		}

		// If the peer answers, update replaces it and so resets the backoff.
		pr.backoff = rejoinPauses.Next(pr.backoff)
		pr.next = now.Add(backoff.Jitter(pr.backoff))
		addrs = append(addrs, pr.addrs...)
	}
	return addrs
}

// peersFile is the content of Config.PeersFile.
type peersFile struct {
	Version int         `json:"version"` // always 1
	Peers   []savedPeer `json:"peers"`
}

type savedPeer struct {
	ID   string         `json:"id"`
	Addr netip.AddrPort `json:"addr"`
	Seen time.Time      `json:"seen"`

	Also []netip.AddrPort `json:"also,omitempty"` // further endpoints
}

// load reads the peers file. A missing file is not an error, and invalid entries are skipped. A
// peer's age is measured from the newest entry in the file rather than from the present, because
// this node may have been off since then.
func (ps *peers) load() error {
	b, err := os.ReadFile(ps.config.PeersFile)
	if ps.config.PeersFile == "" || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	var content peersFile
	if err := json.Unmarshal(b, &content); err != nil {
		return fmt.Errorf("read %s: %w", ps.config.PeersFile, err)
	}
	if content.Version != 1 {
		return fmt.Errorf("read %s: unsupported version %d: expected 1", ps.config.PeersFile, content.Version)
	}

	now := time.Now()
	var newest time.Time
	for _, s := range content.Peers {
		if s.Seen.After(newest) {
			newest = s.Seen
		}
	}

	ps.mu.Lock()
	defer ps.mu.Unlock()

	for _, s := range content.Peers[:min(len(content.Peers), MaxMembers)] {
		addrs := append([]netip.AddrPort{s.Addr}, s.Also...)
		age := newest.Sub(s.Seen)
		valid := guard.ValidID(s.ID) && checkEndpoints(addrs) == nil
		if valid && s.ID != ps.config.ID && age <= ps.config.RejoinTTL {
			ps.byID[s.ID] = &peer{addrs: addrs, seen: now.Add(-age)}
		}
	}
	return nil
}

// save writes the peers to Config.PeersFile, if one is set.
func (ps *peers) save() error {
	if ps.config.PeersFile == "" {
		return nil
	}

	now := time.Now()
	content := peersFile{Version: 1, Peers: []savedPeer{}}
	ps.mu.Lock()
	for id, pr := range ps.byID {
		if pr.present {
			pr.seen = now
		}
		seen := now.Add(-now.Sub(pr.seen)) // Sub uses the monotonic clock; the wall clock may have been set since
		content.Peers = append(content.Peers, savedPeer{
			ID:   id,
			Addr: pr.addrs[0],
			Also: pr.addrs[1:],
			Seen: seen.UTC().Truncate(time.Second),
		})
	}
	ps.mu.Unlock()

	slices.SortFunc(content.Peers, func(a, b savedPeer) int { return cmp.Compare(a.ID, b.ID) })
	b, err := json.MarshalIndent(content, "", " ")
	if err != nil {
		return err
	}
	return ps.config.WriteFile(ps.config.PeersFile, append(b, '\n'), 0o600)
}

// savePeers saves the peers. It only logs an error, because the seeds and the beacon can still find the pool.
func (p *Pool) savePeers() {
	if err := p.peers.save(); err != nil {
		p.log.Warn("membership: " + quote("save peers: "+err.Error()))
	}
}

// rejoinLoop tries to reach absent peers, and saves the peers when they change.
func (p *Pool) rejoinLoop() {
	p.rejoin(startPeers)
	p.noteSearch(func(s *Search) { s.TriesPeers = false })

	again := time.NewTimer(backoff.Jitter(rejoinInterval))
	var save <-chan time.Time // nil unless a change must be saved
	for {
		select {
		case <-p.ctx.Done():
			return
		case <-again.C:
			p.rejoin(rejoinPeers)
			again.Reset(backoff.Jitter(rejoinInterval))
		case <-p.peers.changed:
			if save == nil {
				save = time.After(saveDelay)
			}
		case <-save:
			save = nil
			p.savePeers()
		}
	}
}

// rejoin tries up to n absent peers.
func (p *Pool) rejoin(n int) {
	targets := p.peers.nextTargets(n, p.presentAddrs(), time.Now())
	found, _ := p.joinGradually(p.ctx, targets) // failures are expected
	if found > 0 {
		p.log.Info("membership: found absent members", "answered", found, "members", p.numAlive()+1)
	}
}

// HasContacts is for scagent's own use. It reports whether this node has any seeds or remembers
// other members, possibly from before a restart. If not, it can find a pool only by multicast.
func (p *Pool) HasContacts() bool {
	p.peers.mu.Lock()
	defer p.peers.mu.Unlock()
	return len(p.peers.byID) > 0 || len(*p.seeds.Load()) > 0
}
