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

// The copies of a program on one host find each other through their state directories, see home.ProgramDirs. They join one
// pool. All jobs with a key go to the agent of one directory, as they would to the keepers, so that master alone decides about
// duplicates. A directory whose copy has stopped gets a caretaker (program_caretaker.go).

const (
	// siblingInterval is the time between two looks at the other directories.
	siblingInterval = 500 * time.Millisecond
	// siblingPatience is how long a job with a key waits for the agent that has the keys.
	siblingPatience = 20 * time.Second
	// joinTimeout bounds one try to join another copy.
	joinTimeout = 2 * time.Second
)

// siblings connects an agent to the other copies of its program. The methods of a nil *siblings describe an agent without any.
type siblings struct {
	a *Agent

	ctx      context.Context
	cancel   context.CancelFunc
	watching sync.WaitGroup

	looking chan struct{}     // a lock that is held during look; a synctest bubble cannot wait for a mutex
	passed  map[string]string // directories that need no caretaker, with their home.ProgramDir.LastStart; looking guards it

	joins map[string]*joinTries // by directory; looking guards it

	known sync.Map // the ids of nodes that are siblings

	mu         sync.Mutex
	keysDir    home.ProgramDir       // zero until it is known
	caretakers map[string]*caretaker // by directory
}

// openSiblings prepares the agent of a program for its copies.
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
	return nil
}

// startSiblings lets the other copies find this agent. The first look is over when Start returns, so Job.Wait finds their jobs.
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

// look joins the running copies, and starts and ends caretakers. needsKeys starts one for the keys even if there are no jobs.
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

// joinTries spaces the tries to join one start of a copy, which may have another secret.
type joinTries struct {
	start string
	wait  time.Duration
	next  time.Time
}

// join makes the agent of a directory a member, unless it is one.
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
	s.a.pool.Join(ctx, contact.Addr) // an error: it is starting or stopping

	tries.next = time.Now().Add(tries.wait)
	tries.wait = min(2*tries.wait, siblingPatience/2)
}

// presentNodes returns the other agents of the program that are members.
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

// forgetLostKeys lets another directory have the keys after a user has removed theirs.
func (s *siblings) forgetLostKeys(dirs []home.ProgramDir) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !slices.ContainsFunc(dirs, func(d home.ProgramDir) bool { return d.Path == s.keysDir.Path && d.HasKeys }) {
		s.keysDir = home.ProgramDir{}
	}
}

// keyOwner is jobs.Owners.KeyOwner.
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
			"hint: check that it is running with the same secret, and that this host's network is up", keys.Path)
		return "", &api.Error{Code: api.CodeOwnerAway, Status: http.StatusBadGateway, Message: text, NotAccepted: true}
	}
	return node, nil
}

// earlierHolder returns the agent in this process that has a key from the time when each directory had its own, or nil.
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

// cancelDoubledSchedules ends the schedules from that time that the directory with the keys has too.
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
				a.master.Cancel(run, tasks.StopCancel) // after an error the next look tries again
			}
		}
	}
}

// agentsOr returns an agent and its caretakers.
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

// route returns a handler that gives the requests of copies to one handler, and all others to another.
func (s *siblings) route(sender func(*http.Request) (membership.Member, bool), ofCopy, ofOther http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if m, isMember := sender(r); isMember && m.Has(membership.RoleMaster) && s.isSibling(m.ID) {
			ofCopy.ServeHTTP(w, r)
		} else {
			ofOther.ServeHTTP(w, r)
		}
	}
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

// mayRepeat reports whether a job with a key has met a copy that was stopping. The key makes a repetition harmless.
func (s *siblings) mayRepeat(err error) bool {
	var e *api.Error
	if s == nil || !errors.As(err, &e) || e.Status != http.StatusServiceUnavailable {
		return false
	}
	return e.Code == api.CodeNoMajority || e.Code == api.CodeClosing || e.Code == api.CodeStarting
}
