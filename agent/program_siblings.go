package agent

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// The copies of a program on one host find each other through their state directories (see
// home.ProgramDirs), and join the same pool. All jobs with a key go to the agent of one of these
// directories, the keys directory, so that a single master decides about duplicates, as the keepers
// would. A directory whose copy has stopped gets a caretaker (program_caretaker.go).

const (
	// siblingInterval is the time between two scans of the other copies' state directories.
	siblingInterval = 500 * time.Millisecond
	// siblingPatience is how long a job with a key waits for the copy that stores the job keys.
	siblingPatience = 20 * time.Second
	// joinTimeout bounds one try to join another copy.
	joinTimeout = 2 * time.Second
)

// siblings connects an agent to the other copies of its program on this host. A nil *siblings
// stands for an agent without copies.
type siblings struct {
	a *Agent

	ctx      context.Context
	cancel   context.CancelFunc
	watching sync.WaitGroup

	looking chan struct{}     // a lock held during look; a channel, because synctest can't wait for a mutex
	passed  map[string]string // directories that need no caretaker, with their LastStart; guarded by looking

	joins map[string]*joinTries // by directory; guarded by looking

	known sync.Map // the node IDs of known copies

	mu         sync.Mutex
	keysDir    home.ProgramDir       // the directory that stores the job keys; zero until it is known
	caretakers map[string]*caretaker // by directory
}

// openSiblings sets up a.siblings if this agent is a master that is embedded in a program, and so
// may have copies.
func (a *Agent) openSiblings(context.Context) error {
	if a.isCaretaker() {
		a.siblingsOfHost = a.host.siblings
	}
	if !a.home.BelongsToProgram() || a.checkMaster() != nil {
		return nil
	}

	s := &siblings{a: a, looking: make(chan struct{}, 1), passed: map[string]string{}, joins: map[string]*joinTries{}, caretakers: map[string]*caretaker{}}
	s.ctx, s.cancel = context.WithCancel(a.ctx)
	a.siblings = s
	a.siblingsOfHost = s
	a.owners.KeyOwner = s.keyOwner
	a.owners.Siblings = s.presentNodes
	a.owners.AwaitTakeover = s.awaitTakeover
	return nil
}

// startSiblings lets the other copies of the program find this agent, and starts watching them. The
// first scan is done before Start returns, so that Job.Wait can find their jobs.
func (a *Agent) startSiblings(context.Context) error {
	if a.siblingsOfHost == nil {
		a.inheritPortWithoutJobs()
		return nil
	}

	home.ProgramDir{Path: a.home.StateDir}.TakeOver()
	if err := a.writeContact(); err != nil {
		a.logger.Warn("agent: other copies of this program may not find this one", logs.Quoted("err", err))
	}

	if s := a.siblings; s != nil {
		a.warnOfTakeover(a.home.StateDir, a.home.Predecessor)
		s.findKeys() // after an error, a job with a key tries again
		s.look(false)
		s.watching.Go(s.watch)
	}
	return nil
}

func (s *siblings) watch() {
	for wake.Wait(s.ctx, time.After(siblingInterval)) {
		s.look(false)
	}
}

// look scans the program's state directories, joins the copies that are running, and starts and
// ends caretakers. If needsKeys is true, it starts a caretaker for the keys directory even if that
// has no jobs.
func (s *siblings) look(needsKeys bool) {
	s.looking <- struct{}{}
	defer func() { <-s.looking }()

	s.endCaretakers(func(c *caretaker) bool { return c.isDone() })

	dirs := s.a.home.ProgramDirs()
	s.forgetLostKeys(dirs)

	for _, d := range dirs {
		switch {
		case s.ctx.Err() != nil:
			return
		case d.Path == s.a.home.StateDir, s.caretakerOf(d.Path) != nil:
		case d.InUse():
			s.a.heir.noteCopy(d)
			s.join(d)
		case needsKeys && d.HasKeys, s.needsCare(d):
			s.startCaretaker(d)
		}
	}

	s.cancelDoubledSchedules()
	s.a.tendInheritedPort()
}

// joinTries is the backoff state for joining one start of another copy. Joining may keep failing,
// because the copy may have a different secret.
type joinTries struct {
	start string
	wait  time.Duration
	next  time.Time
}

// join tries to join the agent that uses the directory d, unless it is already a live member.
func (s *siblings) join(d home.ProgramDir) {
	contact, isKnown := d.Contact()
	if m, _ := s.a.pool.Member(contact.Node); !isKnown || d.IsLegacy || m.Status == membership.Alive {
		delete(s.joins, d.Path)
		return
	}

	tries := s.joins[d.Path]
	if start := d.LastStart() + contact.Addr; tries == nil || tries.start != start {
		tries = &joinTries{start: start, wait: siblingInterval / 10}
		s.joins[d.Path] = tries
	}
	if time.Now().Before(tries.next) {
		return
	}

	ctx, cancel := context.WithTimeout(s.ctx, joinTimeout)
	defer cancel()
	s.a.pool.Join(ctx, contact.Addr) // fails if that agent is starting or stopping

	tries.next = time.Now().Add(tries.wait)
	tries.wait = min(2*tries.wait, siblingPatience/2)
}

// presentNodes returns the node IDs of the program's other copies that are present in the pool as
// masters.
func (s *siblings) presentNodes() (nodes []string) {
	for _, d := range s.a.home.ProgramDirs() {
		if d.IsLegacy || !d.InUse() {
			continue
		}

		contact, _ := d.Contact()
		if m, isMember := s.a.pool.Member(contact.Node); isMember && isOtherMaster(&m) {
			nodes = append(nodes, m.ID)
		}
	}
	return nodes
}

func isOtherMaster(m *membership.Member) bool {
	return !m.Self && m.Status.Present() && m.Has(membership.RoleMaster)
}

func (s *siblings) findKeys() (home.ProgramDir, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.keysDir.HasKeys {
		return s.keysDir, nil
	}

	d, err := s.a.home.KeysDir()
	if err == nil {
		s.keysDir = d
	}
	return d, err
}

// forgetLostKeys clears s.keysDir if a user has removed that directory or its keys, so that another
// directory can store the keys.
func (s *siblings) forgetLostKeys(dirs []home.ProgramDir) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !slices.ContainsFunc(dirs, func(d home.ProgramDir) bool { return d.Path == s.keysDir.Path && d.HasKeys }) {
		s.keysDir = home.ProgramDir{}
	}
}

// keyOwner returns the node ID of the copy that must store a job with this key, or "" for this
// agent. It waits up to siblingPatience for that copy to be ready. It implements
// jobs.Owners.KeyOwner.
func (s *siblings) keyOwner(ctx context.Context, key string) (node string, err error) {
	keys, err := s.findKeys()
	if err != nil {
		return "", err
	}

	if holder := s.earlierHolder(key, keys); holder != nil {
		keys = home.ProgramDir{Path: holder.home.StateDir} // a caretaker that has just started may not have joined yet
	}
	if keys.Path == s.a.home.StateDir {
		return "", nil
	}

	isReady := func() bool {
		contact, _ := keys.Contact()
		node = contact.Node
		return keys.InUse() && (*jobs.Owners)(s.a.owners).TakesJobs(ctx, node)
	}
	found := isReady() || wake.Until(ctx, siblingInterval/10, siblingPatience, func() bool {
		s.look(true)
		return isReady()
	})
	if !found {
		text := fmt.Sprintf("the job was not accepted: the copy of this program that stores job keys (%s) isn't responding; "+
			"hint: check that this host's network is up, and stop that copy if it has another secret or none", keys.Path)
		return "", &api.Error{Code: api.CodeOwnerAway, Status: http.StatusBadGateway, Message: text, NotAccepted: true}
	}
	return node, nil
}

// earlierHolder returns the agent in this process that stores key outside the keys directory, or
// nil. Such keys were stored when each directory had its own.
func (s *siblings) earlierHolder(key string, keys home.ProgramDir) (holder *Agent) {
	agents := s.agentsOr(s.a)
	if len(agents) == 1 && s.a.home.StateDir == keys.Path { // the usual case
		return nil
	}

	for _, a := range agents {
		switch {
		case !a.master.HoldsKey(key):
		case a.home.StateDir == keys.Path:
			return nil
		default:
			holder = a
		}
	}
	return holder
}

// cancelDoubledSchedules cancels schedules in other directories if the keys directory has a
// schedule with the same key. Such duplicates date from when each directory
// stored its own keys.
func (s *siblings) cancelDoubledSchedules() {
	keys, _ := s.findKeys()
	agents := s.agentsOr(s.a)

	at := slices.IndexFunc(agents, func(a *Agent) bool { return a.home.StateDir == keys.Path })
	for i, a := range agents {
		if at < 0 || i == at {
			continue
		}

		for key, run := range a.master.KeysWithPrefix(scheduleKeyPrefix) {
			if agents[at].master.HoldsKey(key) && a.master.HoldsKey(key) {
				a.master.Cancel(run, tasks.StopCancel) // if this fails, the next scan tries again
			}
		}
	}
}

// agentsOr returns a, followed by the agents of the running caretakers. s may be nil.
func (s *siblings) agentsOr(a *Agent) []*Agent {
	agents := []*Agent{a}
	if s == nil {
		return agents
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.caretakers {
		agents = append(agents, c.agent)
	}
	return agents
}

// isSibling reports whether a node is the agent of one of the program's directories.
func (s *siblings) isSibling(node string) bool {
	if _, isKnown := s.known.Load(node); isKnown {
		return true
	}

	for _, d := range s.a.home.ProgramDirs() {
		if contact, ok := d.Contact(); ok && contact.Node == node && !d.IsLegacy {
			s.known.Store(node, true)
			return true
		}
	}
	return false
}

// close ends the caretakers, so that another copy can start its own.
func (s *siblings) close() {
	if s == nil {
		return
	}

	s.cancel()
	s.watching.Wait()

	s.looking <- struct{}{}
	defer func() { <-s.looking }()
	s.endCaretakers(func(*caretaker) bool { return true })
}

// mayRepeat reports whether err means that a job with a key reached a copy of the program that was
// starting or stopping. Submitting it again is then safe, because of the key.
func (s *siblings) mayRepeat(err error) bool {
	var e *api.Error
	if s == nil || !errors.As(err, &e) || e.Status != http.StatusServiceUnavailable {
		return false
	}
	return e.Code == api.CodeNoMajority || e.Code == api.CodeClosing || e.Code == api.CodeStarting
}
