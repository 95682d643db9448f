package membership

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// The phases of a Pool's life cycle, in order. A Pool never returns to an earlier phase.
const (
	phaseNew = iota
	phaseRunning
	phaseLeaving
	phaseLeft
	phaseClosed
)

// Pool is for scagent's own use; programs use an agent, which has its own Pool. It represents this
// node's membership in a pool: it gossips with the other nodes, and reports them as [Member]
// values. Its methods may be called from any goroutine.
//
//	p, err := membership.New(config) // validates the config, but opens nothing
//	err = p.Start(ctx)               // joins the pool in the background
//	for _, m := range p.Members() { ... }
//	err = p.Leave(ctx)               // tells the other nodes that this one is leaving
//	err = p.Close()
type Pool struct {
	config    Config // constant after New
	log       *slog.Logger
	local     *local
	view      *view
	notifier  *notifier
	docs      *documents
	mail      *mail
	surveys   *surveys
	peers     *peers
	surge     *surge
	lull      *lull
	overload  overload
	tally     tally
	seeds     atomic.Pointer[[]seed] // replaced by SetSeeds
	seedTries seedTries
	search    firstSearch
	started   atomic.Pointer[time.Time] // when memberlist began to probe; nil before that
	transport *transport
	counters  guard.Counters

	joins, joinErrors atomic.Uint64
	twin              atomic.Bool             // another process has run with this node's id
	tcpOnly           Recent[string, tcpOnly] // processes that don't answer over UDP, by memberlist name
	tcpSlots          chan struct{}           // semaphore for messages being sent over TCP, of size maxTCPMessages
	// answers maps addresses that this node has joined to the tag of the node that proved its id
	// there. That node may not know the address itself, because a cloud or a VPN translates it.
	answers Recent[netip.AddrPort, [8]byte]
	probing atomic.Bool // probeOthers is running
	trips   roundTrips

	rosterChanged wake.Signal // the roster has dirty ids
	memberJoined  wake.Signal // a member joined
	trySeeds      wake.Signal // the seeds have changed, or no other member is alive

	viewWaiters chan chan struct{} // requests from awaitView; unbuffered
	memberAhead chan census        // wakes syncLoop with a census that may contain news; unbuffered

	ctx    context.Context // cancelled by Close
	cancel context.CancelFunc
	// wg tracks the goroutines below and those that spawn starts, and Close waits for them. Close
	// can't wait for memberlist's own goroutines, the last of which ends some seconds later.
	//
	//	viewLoop       applies changes of the roster, and expiry, to the view
	//	notifier.run   calls OnEvent
	//	mail.deliver   calls OnMessage
	//	announceLoop   gossips changed metadata
	//	seedLoop       tries seeds
	//	rejoinLoop     tries absent members; saves the peers file
	//	syncLoop       repairs the members and metadata that gossip has missed
	//	documents      one goroutine for each document being fetched
	//	survey         asks the workers for their figures, on demand
	//
	// The transport has two more, which read packets and accept streams. Close waits for these too.
	wg     sync.WaitGroup
	gossip *memberlist.Config     // constant after New
	list   *memberlist.Memberlist // set by Start before any goroutine that reads it

	lifecycle chan struct{} // a lock that is held while Start, Leave or Close runs; cap 1
	phase     atomic.Int32  // changes only while lifecycle is held

	// mu guards the roster. memberlist's callbacks (delegate.go) acquire it, mostly while they hold
	// memberlist's own lock, so its holder must not call memberlist or block. Readers use the view
	// instead, which has a separate lock, so that they can't delay gossip.
	mu     sync.Mutex
	roster *roster
}

// New is for scagent's own use. It returns a Pool, or an error if c is invalid. The Pool is
// inactive until Start.
func New(c Config) (*Pool, error) {
	c, err := c.complete()
	if err != nil {
		return nil, fmt.Errorf("membership: %w", err)
	}

	self := guard.Name(c.ID, c.Boot)
	p := &Pool{
		config:        c,
		log:           logs.From(c.Logger),
		view:          newView(),
		viewWaiters:   make(chan chan struct{}),
		surveys:       newSurveys(),
		surge:         newSurge(),
		tally:         tally{versions: make(map[uint64]uint32)},
		roster:        newRoster(self),
		rosterChanged: wake.New(),
		memberJoined:  wake.New(),
		memberAhead:   make(chan census),
		trySeeds:      wake.New(),
		tcpSlots:      make(chan struct{}, maxTCPMessages),
		lifecycle:     make(chan struct{}, 1),
	}
	if p.local, err = newLocal(&p.config); err != nil {
		return nil, fmt.Errorf("membership: %w", err)
	}

	seeds, _ := parseSeeds(c.Seeds) // complete has checked the seeds and the profile
	p.seeds.Store(&seeds)
	p.gossip, _ = c.memberlist()
	p.lull = newLull(p.gossip)
	p.transport = newTransport(p, p.gossip.TCPTimeout, p.newGuard())
	p.gossip.Transport = p.transport
	p.gossip.Logger = newGossipLog(c.Logger)

	d := &delegate{p}
	p.gossip.Delegate = d
	p.gossip.Events = d
	p.gossip.Alive = d
	p.gossip.Conflict = d
	p.gossip.Ping = d
	p.gossip.DisableTcpPingsForNode = p.noteMissedAck

	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.docs = newDocuments(p)
	p.mail = newMail(p)
	p.peers = newPeers(&p.config)
	p.notifier = newNotifier(p.view, c.OnEvent)

	p.refresh(c.ID)
	return p, nil
}

// newGuard returns the guard for the input of p.gossip.
func (p *Pool) newGuard() *guard.Guard {
	return &guard.Guard{
		Label:          guard.LabelHeader(p.gossip.Label),
		Versions:       p.gossip.BuildVsnArray(),
		MaxStreamNodes: MaxMembers * 5 / 4, // includes nodes that died recently
		AddrOf:         GossipAddr,
		IsMember:       p.isAlive,
		WasCutOff:      p.wasCutOff,
		OnPing:         func(string, netip.AddrPort) {}, // the transport of a pool without a secret replaces it
		OnAck:          p.receiveCensus,
		OnState:        p.observe,
		OnFirstSent:    p.announceDirectly,
	}
}

// Start is for scagent's own use. It starts gossiping and searching for other members, and returns
// without waiting to find one. ctx applies only to Start itself. It returns an error if the Pool
// was already started or closed.
func (p *Pool) Start(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("membership: start: %w", err)
	}

	p.lifecycle <- struct{}{}
	defer func() { <-p.lifecycle }()

	if p.phase.Load() != phaseNew {
		return errors.New("membership: start: already started or closed")
	}

	if err := p.peers.load(); err != nil {
		// The seeds and the beacon can still find the pool.
		p.log.Warn("membership: can't read the peers file", quoted("error", err.Error()))
	}

	list, err := memberlist.Create(p.gossip)
	if err != nil {
		p.cancel()
		p.transport.Shutdown()
		p.phase.Store(phaseClosed)
		return fmt.Errorf("membership: start gossip: %w", err)
	}
	p.list = list

	p.search.mu.Lock()
	p.search.UntriedSeeds = len(*p.seeds.Load())
	p.search.TriesPeers = true
	p.search.mu.Unlock()

	now := time.Now()
	p.started.Store(&now)

	p.transport.start()
	p.wg.Go(p.viewLoop)
	p.wg.Go(p.announceLoop)
	p.wg.Go(p.syncLoop)
	p.wg.Go(p.seedLoop)
	p.wg.Go(p.rejoinLoop)
	p.wg.Go(func() { p.notifier.run(p.ctx) })
	p.wg.Go(p.mail.deliver)

	p.phase.Store(phaseRunning)
	p.log.Info("membership: started",
		"id", p.config.ID, "boot", p.config.Boot, quoted("name", p.config.Name), "addr", p.config.Endpoints[0], quoted("cluster", p.config.Cluster))
	return nil
}

// running reports whether this node is in the pool. If it is, Pool.list is set.
func (p *Pool) running() bool { return p.phase.Load() == phaseRunning }

// Leave is for scagent's own use. It announces that this node is leaving, so that others list it as
// [Left] rather than [Failed]. It returns once the message has been gossiped, after at most two
// seconds, or when ctx ends. The caller must still call Close. Before Start, the error wraps
// [ErrNotRunning].
func (p *Pool) Leave(ctx context.Context) error {
	p.lifecycle <- struct{}{}
	done := make(chan error, 1)
	go func() { // Close waits for it
		defer func() { <-p.lifecycle }()
		done <- p.leave()
	}()

	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("membership: leave: %w", ctx.Err())
	}
}

func (p *Pool) leave() error {
	switch p.phase.Load() {
	case phaseNew:
		return fmt.Errorf("membership: leave: %w", ErrNotRunning)
	case phaseLeft, phaseClosed:
		return nil
	}

	p.phase.Store(phaseLeaving)
	err := p.sendLeave()
	p.phase.Store(phaseLeft)
	p.showSelf()
	return err
}

// Close is for scagent's own use. It stops the Pool, and closes Config.Listener and Config.Packets.
// Unless Leave was called first, others see this node fail. Close may be called more than once, and
// before Start.
func (p *Pool) Close() error {
	p.lifecycle <- struct{}{}
	defer func() { <-p.lifecycle }()

	p.mu.Lock() // so that spawn starts no goroutine after Wait
	was := p.phase.Swap(phaseClosed)
	p.mu.Unlock()
	p.cancel()

	switch was {
	case phaseNew:
		p.config.Listener.Close()
		p.config.Packets.Close()
		return nil
	case phaseClosed:
		return nil
	}

	err := p.list.Shutdown()
	p.wg.Wait()
	p.gossip.Logger.SetOutput(io.Discard) // memberlist's probes run a little longer and cannot be waited for
	p.savePeers()
	p.log.Info("membership: stopped", "id", p.config.ID)
	return err
}

// sleep waits for d. It returns false if the Pool was closed first.
func (p *Pool) sleep(d time.Duration) bool { return wake.Wait(p.ctx, time.After(d)) }

// shuffle puts s in random order.
func shuffle[T any](s []T) {
	rand.Shuffle(len(s), func(i, j int) { s[i], s[j] = s[j], s[i] })
}

// isAlive reports whether name is the memberlist name of this process or of another live one.
func (p *Pool) isAlive(name string) bool {
	proc, _ := p.processOf(name)
	return name == p.roster.self || proc.alive
}

// changeRoster changes the roster, and publishes the members that it marks as dirty.
func (p *Pool) changeRoster(change func(r *roster)) {
	p.mu.Lock()
	change(p.roster)
	dirty := len(p.roster.dirty) > 0
	p.mu.Unlock()

	if dirty {
		p.rosterChanged.Send()
	}
}

// numAlive returns the number of other live processes.
func (p *Pool) numAlive() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.roster.numAlive
}

// spawn runs f in a goroutine that Close waits for. It returns false if the Pool is not open.
func (p *Pool) spawn(f func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.phase.Load() == phaseClosed || p.list == nil {
		return false
	}
	p.wg.Go(f)
	return true
}
